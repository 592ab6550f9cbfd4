#!/bin/bash
# Checks all JavaScript of the repository: ESLint, and TypeScript on the JSDoc comments. A new file
# needs no entry anywhere. Without Node.js it says SKIP and succeeds, except on CI.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
tools=test/harness/jslint

skip() {
	local reason="the checks of JavaScript: $1"
	[ -z "${CI:-}${PANDO_CI:-}" ] || { echo "$reason" >&2; exit 1; }
	echo "SKIP  $reason"
	echo "not run: $reason" >>"${PANDO_TEST_REPORT:-/dev/null}"
	exit 0
}

lack=$(test/harness/install/node.sh 2>&1) || skip "$lack"
# The scripts of the browser tests are checked against Playwright's types.
for dir in "$tools" test/program/browser; do
	[ "$dir/node_modules/.package-lock.json" -nt "$dir/package-lock.json" ] && continue
	[ "${INSTALL:-}" != no ] || skip "needs its tools (npm ci in $dir)"
	(cd "$dir" && npm ci --no-audit --no-fund)
done

PATH=$tools/node_modules/.bin:$PATH
eslint --config "$tools/eslint.config.js" --max-warnings 0 .
tsc --project internal/api/ui
tsc --project "$tools"
