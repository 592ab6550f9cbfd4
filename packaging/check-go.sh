#!/bin/sh
# Refuses a Go with known vulnerabilities in code that Pando calls, for `make release` and the
# Dockerfile. With the versions below, a client can crash net/http's HTTP/2 server (GO-2026-6617).
# go.mod asks for less, so that `go run .` and the tests work without downloading a toolchain.
set -eu

version=$(go env GOVERSION)
case ${version%%[ -]*} in # experiments and distributions add a suffix
go1.26.[0-9] | go1.27.[0-2] | go1.2[67]rc* | go1.2[0-5]*) ;;
*) exit 0 ;;
esac

problem="$version has known vulnerabilities in code that Pando calls"
if [ "${ALLOW_OLD_GO:-}" = yes ]; then
	echo "warning: $problem: do not publish this build" >&2
	exit 0
fi
cat >&2 <<END
$problem. Use at least Go 1.26.10, or 1.27.3 of that series:
put GOTOOLCHAIN=go1.26.10 before make, or give --pull to docker build.
For a build that is only tested, set ALLOW_OLD_GO=yes (docker build: --build-arg ALLOW_OLD_GO=yes).
END
exit 1
