#!/bin/sh
# usage: smoke.sh BINARY
# Starts a server, writes through both APIs, and reads the values again after a restart, for `make smoke`.
# A Mac runs this script, so it uses only POSIX tools, mktemp and curl.
set -eu
work=$(mktemp -d "${TMPDIR:-/tmp}/pando.XXXXXX")
cp "$1" "$work/pando"
ln -s pando "$work/etcdctl"
server=
trap '[ -z "$server" ] || stop; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

fail() {
	cat "$work/log" >&2
	echo "FAIL  $1" >&2
	exit 1
}

# env -i keeps the user's settings, endpoints and proxies away from the programs.
start() {
	: >"$work/log"
	env -i "$work/pando" --data-dir "$work/data" \
		--listen-client-urls http://127.0.0.1:0 --listen-peer-urls http://127.0.0.1:0 >>"$work/log" 2>&1 &
	server=$!
	seconds=0
	until grep -q 'ready to serve client requests' "$work/log"; do
		kill -0 "$server" 2>/dev/null || fail "the server has exited"
		seconds=$((seconds + 1))
		[ "$seconds" -le 120 ] || fail "the server is not ready"
		sleep 1
	done
	url=$(sed -n 's/.*serving client requests on \(http:[0-9./:]*\).*/\1/p' "$work/log")
}

stop() {
	kill "$server" 2>/dev/null || true
	wait "$server" 2>/dev/null || true # like etcd, the server ends by the signal
	server=
}

v2() { curl -q --silent --show-error --fail --noproxy '*' --max-time 60 "$url/v2/keys/greeting" "$@"; }
v3() { env -i ETCDCTL_API=3 "$work/etcdctl" --endpoints "$url" --dial-timeout 60s --command-timeout 60s "$@"; }

# usage: expect TEXT COMMAND [ARGUMENT ...]
expect() {
	text=$1
	shift
	output=$("$@") || fail "$*"
	case $output in
	*"$text"*) echo "ok    $*" ;;
	*) fail "$* prints '$output', without '$text'" ;;
	esac
}

start
expect '"action":"set"' v2 -XPUT -d value=two
expect OK v3 put greeting three
stop
grep -q 'stopped: ' "$work/log" || fail "the server did not stop cleanly"
start
expect '"value":"two"' v2 -XGET
expect three v3 get greeting
