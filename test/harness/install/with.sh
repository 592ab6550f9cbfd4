#!/bin/bash
# usage: with.sh WHAT COMMAND [ARGUMENT ...]
# Runs a command that needs all of what install.sh installs. Where that cannot be had, it says SKIP and why, and succeeds, except
# on CI (CI=1 or PANDO_CI=1), where everything has to run. The file that PANDO_TEST_REPORT names gets the reason, see test/harness/steps.sh.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
what=$1
shift

said=$(mktemp)
trap 'rm -f "$said"' EXIT
code=0
bash "$here/install.sh" 2>"$said" || code=$?
if [ "$code" -eq 0 ]; then
	rm -f "$said"
	exec "$@"
fi
if [ -z "${CI:-}${PANDO_CI:-}" ]; then
	[ "$code" -eq 2 ] || cat "$said" >&2 # an installation was tried, and failed
	reason="$what: $(tail -n 1 "$said")"
	echo "SKIP  $reason"
	[ -z "${PANDO_TEST_REPORT:-}" ] || echo "not run: $reason" >>"$PANDO_TEST_REPORT"
	exit 0
fi
cat "$said" >&2
exit 1
