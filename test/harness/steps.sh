#!/bin/bash
# usage: steps.sh TARGET ...
# Makes each target, even if an earlier target has failed. Then it reports for each target whether it passed, how long it took,
# and which of its tests failed or were skipped. It exits with status 1 if any target has failed.
set -euo pipefail

reports=$(mktemp -d)
trap 'rm -rf "$reports"' EXIT
TIMEFORMAT='%0R %0U %0S'
status=0
for target; do
	export PANDO_TEST_REPORT=$reports/$target.txt
	touch "$PANDO_TEST_REPORT"
	verdict=passed
	if ! { time make "$target" 2>&3 3>&-; } 3>&2 2>"$reports/time"; then
		verdict=FAILED status=1
	fi
	read -r elapsed user system < <(tail -n 1 "$reports/time")
	echo "make $target: $verdict in $elapsed s, CPU $((user + system)) s" >>"$reports/all"
	sed 's/^/    /' "$PANDO_TEST_REPORT" >>"$reports/all"
done
echo
cat "$reports/all"
exit "$status"
