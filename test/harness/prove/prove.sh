#!/bin/bash
# usage: SUITE=COMMAND PREPARE=COMMAND prove.sh
# Runs each job of a release that has not yet passed on this code, and prints the state of every job. A job is a make target, or
# a folder of tests, which SUITE runs. A job's key is a hash of the files that can affect the job. The results are recorded under
# that key in .git/prove, and need not be durable: a lost record only repeats its job.
set -euo pipefail
shopt -s extglob
export PANDO_CI=1 # a test that lacks a program fails, because a skipped test proves nothing

commit=$(git rev-parse --short HEAD)
unchanged() { [ -z "$(git status --porcelain)" ] && [ "$(git rev-parse --short HEAD)" = "$commit" ]; }
unchanged || { echo "a proof names a commit, so commit your changes first" >&2; exit 1; }

records=$(git rev-parse --git-dir)/prove
rm -rf "$records/begun"
mkdir -p "$records/begun"
[ -s "$records/seed" ] || echo "${PANDO_TEST_SEED:-$((RANDOM * 32768 + RANDOM))}" >"$records/seed"
seed=$(<"$records/seed") # stays until the proof is complete
export PANDO_TEST_SEED=$seed PANDO_SIMULATION_SEED=$seed
last=$(grep -oE '\b[0-9a-f]{40}\b' test/harness/server/release.go | tail -n 1)
git diff --quiet "$last" -- internal/api/ui/page || export PANDO_TEST_WALKS=100

# The jobs with containers install packages, so they run one at a time. They mostly wait.
machines=(test-{deployed,chart,image,packages,ports})
# The longest jobs come first. The tests of virtual and lives cannot run in parallel, so several processes share them.
jobs=(test/program/browser test/security/hostile test/cluster/{scenario,beside} test-race{,-server} fuzz test-last-release
	'test/cluster/virtual -run ^TestReverts' 'test/cluster/virtual -run ^Test[A-L]' 'test/cluster/virtual -skip ^TestReverts|^Test[A-L]'
	'test/cluster/lives -run ^TestLives$/[02468]$' 'test/cluster/lives -run ^TestLives$/[13579]$' 'test/cluster/lives -skip ^TestLives$'
	lint test-simulation)
for folder in $(git ls-files 'test/*_test.go' | sed 's|/[^/]*$||' | sort -u) $(git ls-files '*_test.go' ':!test' | xargs -r dirname | sort -u); do
	[[ " ${jobs[*]} " == *" $folder "* || " ${machines[*]} " == *" test-${folder#test/program/} "* ]] || jobs+=("$folder")
done

# inputs lists the files of a job, beyond the product and the harness.
inputs() {
	local folder=${1%% *}
	case $folder in
	lint | test-ports) git ls-files --stage ':!*.md' ;;
	test-race) git ls-files --stage ':!*.md' ':!test' ;;
	test-race-server) git ls-files --stage test/api test/conformance test/tour ;;
	test-simulation) git ls-files --stage raft ;;
	test-last-release) git ls-files --stage test ':!*.md' ;;
	fuzz) git grep -l '^func Fuzz' -- '*_test.go' | xargs -r dirname | xargs -r git ls-files --stage ;;
	test-*) inputs "test/program/${folder#test-}" ;;
	*)
		# A folder that reads other folders or the manual depends on every file, and on other tests if it names any.
		git ls-files --stage "$folder"
		git grep --quiet -E '"\.\.[/"]|/manual|harness/generated' -- "$folder" || return 0
		git ls-files --stage ':!*_test.go'
		if git grep --quiet -F _test.go -- "$folder"; then git ls-files --stage '*_test.go'; fi
		;;
	esac
}
common=$(git ls-files --stage ':!*_test.go' ':!*.md' ':!*/testdata/*' ':!test/program/browser' ':!test/harness/lastrelease.txt')
declare -A record
for job in "${machines[@]}" "${jobs[@]}"; do
	record[$job]=$records/$({ echo "$job $common" && inputs "$job"; } | git hash-object --stdin)
done
# The mutants judge the tests, and not the product, so they pass once for each release.
record[test-mutants]=$records/mutants-since-$last

passed() { grep --quiet --no-messages ^passed "${record[$1]}"; }

# work runs those of the given jobs that no other worker has begun.
work() {
	local job file log command result TIMEFORMAT='%0R s'
	set -f # the arguments of a job are patterns for tests
	for job; do
		file=${record[$job]} log=${record[$job]}.$EPOCHSECONDS.$RANDOM.log
		if passed "$job" || ! mkdir "$records/begun/${file##*/}" 2>/dev/null; then continue; fi
		command="$SUITE ./$job" result=passed
		[[ $job != @(lint|fuzz|test-*) ]] || command="make $job"
		{ time $command </dev/null >"$log" 2>&1; } 2>"$file.time" || result=FAILED
		unchanged || { echo "the checkout has changed, so $job counts as not run" >&2; return; }
		echo "$result at $commit with seed $seed in $(<"$file.time")$([ $result = passed ] || echo ", see $log")" >>"$file"
		echo "$result: $job"
	done
}

# Each worker gets a process group, so that an interruption reaches its tests.
bash -c "$PREPARE"
set -m
trap 'kill -- $(jobs -p | sed "s/^/-/"); wait; exit 1' INT TERM HUP
# The mutants run alone, because they plant bugs in the binaries that all tests share. They run first, because no later fix repeats them.
work test-mutants &
wait
mapfile -t shortest < <(printf '%s\n' "${jobs[@]}" | tac)
work "${machines[@]}" "${jobs[@]}" &
work "${jobs[@]}" &
work "${shortest[@]}" &
wait

status=0
echo
for job in "${machines[@]}" "${jobs[@]}" test-mutants; do
	passed "$job" || status=1
	printf '%-52s %s\n' "$job" "$(tac "${record[$job]}" 2>/dev/null | sed '2,$s/^/    and earlier: /' || echo 'not run')"
done
echo "This run took $((SECONDS / 60)) minutes."
[ $status != 0 ] || rm "$records/seed"
exit $status
