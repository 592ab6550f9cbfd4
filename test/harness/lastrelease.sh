#!/bin/bash
# usage: PANDO_TEST_BINARY=FILE lastrelease.sh
# Runs the last release's own tests of the real binary against another binary. It takes only the tests whose file or test data
# has changed since then, because today's suites repeat the others. Each failure is either a fault, or a change that the changelog
# has to list. lastrelease.txt names the tests that fail for the latter reason.
# Tests that inject faults into a disk or a clock still run the last release, because they build their binary from its source.
set -euo pipefail
: "${PANDO_TEST_BINARY:?names the binary to test}"
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
commit=$(grep -oE '\b[0-9a-f]{40}\b' "$root/test/harness/server/release.go" | tail -n 1)

expected=()
while read -r name words; do
	tr -s ' \n' ' ' <"$root/CHANGELOG.md" | grep --fixed-strings -e "$words" >/dev/null ||
		{ echo "$name is expected to fail, but the changelog does not say: $words" >&2; exit 1; }
	expected+=("^$name\$")
done < <(grep '^Test' "$root/test/harness/lastrelease.txt")

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
chmod 755 "$old" # some tests run as another user
git clone --quiet --no-checkout "$root" "$old"
cd "$old"
git checkout --quiet "$commit"
test/harness/install/install.sh || true # a test that still lacks something says so

# These folders test the source tree, or build binaries of their own.
others='^test/(arch|bench|harness|mutants|cluster/virtual|program/(deployed|packages|ports|image|chart|helm))/'
files=()
for file in $(git -C "$root" diff --name-only --no-renames --diff-filter=MD "$commit" -- test ':!*.md' ':!*/doc.go' | grep -vE "$others"); do
	if [[ $file == *_test.go ]]; then
		files+=("$file")
		continue
	fi
	until compgen -G "$file/*_test.go" >/dev/null || [ "$file" = . ]; do file=$(dirname "$file"); done
	[ "$file" = . ] || files+=("$file"/*_test.go)
done
[ ${#files[@]} != 0 ] || exit 0

either() { sort -u | paste --serial --delimiters='|'; }
go run ./test/harness/run -count=1 -vet=off -timeout 60m -tags long -p 3 \
	-run "$(sed -n 's/^func \(Test\w*\)(.*/^\1$/p' "${files[@]}" | either)" -skip "$(printf '%s\n' '^$' "${expected[@]}" | either)" \
	$(dirname "${files[@]/#/./}" | sort -u)
