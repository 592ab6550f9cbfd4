#!/bin/sh
# Checks that Node.js is recent enough for the tests and the linters, and installs nothing: Debian's
# package is too old. If Node.js is missing or older, it says so on stderr and exits with status 2.
required=26

version=$(node --version 2>/dev/null) || version=v0
major=${version%%.*}
if [ "${major#v}" -ge "$required" ] && command -v npm >/dev/null; then
	exit 0
fi
echo "needs Node.js $required or later, with npm (https://nodejs.org/en/download)" >&2
exit 2
