#!/bin/bash
# usage: races.sh COMMAND ...
# Runs the command, and fails if any process below it reports a data race. The reports go to files, because a test may kill
# its server without reading the server's log or status. The files need not be durable.
set -euo pipefail
shopt -s nullglob

reports=$(mktemp -d)
trap 'rm -rf "$reports"' EXIT
status=0
GORACE="atexit_sleep_ms=0 log_path=$reports/race" "$@" || status=$?
for report in "$reports"/*; do
	cat "$report"
	status=1
done
exit "$status"
