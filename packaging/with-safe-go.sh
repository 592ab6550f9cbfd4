#!/bin/sh
# usage: with-safe-go.sh COMMAND [ARGUMENT ...]
# Runs a command with a Go that has the known fixes to code that Pando calls, for `make release` and
# the Dockerfile. Before 1.27.3 a client can crash net/http's HTTP/2 server (GO-2026-6617), and
# 1.27.5 has further fixes to net/http and crypto/tls.
# go.mod asks for less, so that `go run .` and the tests work without downloading a toolchain.
set -eu
safe=go1.27.5

version=$(go env GOVERSION)
case ${version%%[ -]*} in # experiments and distributions add a suffix
go1.27.[0-4] | go1.27rc* | go1.2[0-6]*) ;;
*) exec "$@" ;;
esac

problem="$version lacks fixes to code that Pando calls"
if [ "${ALLOW_OLD_GO:-}" = yes ]; then
	echo "warning: $problem: do not publish this build" >&2
	exec "$@"
fi
echo "$problem. Building with $safe instead, which is fetched once through the Go proxy." >&2
export GOTOOLCHAIN=$safe
if ! go env GOVERSION >/dev/null; then
	echo "$safe cannot be fetched: install it, or check GOPROXY and that GOSUMDB is not off." >&2
	echo "For a build that is only tested, set ALLOW_OLD_GO=yes (docker build: --build-arg ALLOW_OLD_GO=yes)." >&2
	exit 1
fi
exec "$@"
