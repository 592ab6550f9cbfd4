#!/bin/bash
# usage: fuzz.sh TIME [PATTERN]
# Runs each fuzz target for TIME, even if an earlier target has failed. PATTERN selects targets by a line such as
# "./internal/network/urls FuzzParse". The script then lists the targets that failed, and exits with status 1 if there are any.
set -euo pipefail

# The targets are found in the source, so that no package without a target is compiled.
mapfile -t targets < <(grep -r -o --include='*_test.go' --exclude-dir=node_modules '^func Fuzz\w*' . |
	sed 's|/[^/]*:func | |' | sort | grep -E -e "${2:-}")
if ((${#targets[@]} == 0)); then
	echo "no fuzz target matches ${2:-}" >&2
	exit 1
fi

failed=()
for target in "${targets[@]}"; do
	echo "$target"
	read -r package name <<<"$target"
	go test -tags long,full -vet=off -run '^$' -fuzz "^$name\$" -fuzztime "$1" "$package" || failed+=("$target")
done

echo
for target in "${failed[@]}"; do
	echo "FAILED $target"
done
echo "${#failed[@]} of ${#targets[@]} fuzz targets failed"
((${#failed[@]} == 0))
