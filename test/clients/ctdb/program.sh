#!/bin/bash
# Has two nodes of a ctdb cluster contend for its lock through ctdb's own helper:
#
#     bash program.sh http://127.0.0.1:2379 [TTL]
#
# The lock lives for TTL seconds, by default the helper's 9, and is refreshed every 2. The exit status is 75 if the
# machine was too slow for that. The helper asks ctdb for the node's number and Samba for the cluster's name; two
# programs that come before them in PATH answer.
set -u

endpoint=$1
ttl=${2:-9}
helper=/usr/libexec/ctdb/ctdb_etcd_lock
cluster=CLUSTER$$
lock=$endpoint/v2/keys/_locks/_ctdb/$cluster
scratch=$(mktemp -d)
holder=
refused=
ends= # the second until which the holder's key surely lives, if there is a holder
trap 'for pid in $holder $refused; do kill -9 "$pid"; done; rm -rf "$scratch"' EXIT

# late says whether the holder's key may have expired.
late() { [ -n "$ends" ] && ((EPOCHSECONDS >= ends)); }

fail() {
    printf 'ctdb: %s\n' "$*" >&2
    if late; then exit 75; fi
    exit 1
}

address=${endpoint#http://}
mkdir "$scratch/bin"
printf 'host = %s\nport = %s\nlock_ttl = %s\n' "${address%:*}" "${address##*:}" "$ttl" >"$scratch/etcd"
printf '#!/bin/sh\necho %s\n' "$cluster" >"$scratch/bin/testparm"
printf '#!/bin/sh\necho "$NODE"\n' >"$scratch/bin/ctdb"
chmod +x "$scratch/bin/"*
export PATH=$scratch/bin:$PATH CTDB_BASE=$scratch

# hold NODE starts the helper of a node, which goes on for as long as it has the lock.
hold() {
    rm -f "$scratch/$1"
    ends=$((EPOCHSECONDS + ttl))
    NODE=$1 /usr/bin/python3 "$helper" >"$scratch/$1" 2>"$scratch/log" &
    holder=$!
}

# await WHAT COMMAND... waits until the command succeeds.
await() {
    local seconds=$((ttl + 60)) what=$1 try
    shift
    for ((try = 0; try < seconds * 5; try++)); do
        "$@" && return
        sleep 0.2
    done
    fail "not within $seconds seconds: $what: $(tail "$scratch"/[0-9]* "$scratch/log")"
}

# said NODE PATTERN says whether the helper has told ctdb that: a digit each time it has looked.
said() { grep -qs "^$2\$" "$scratch/$1"; }

# keys prints the numbers of the nodes whose keys stand in the queue.
keys() { curl --silent --max-time 60 "$lock?sorted=true" | grep -o '"value":"[0-9a-f]*_[0-9]*"' | grep -o '_[0-9]*' | tr -d '_\n'; }
queue() { [ "$(keys)" = "$1" ]; }

# lost runs the helper of a node that is to be refused.
lost() {
    rm -f "$scratch/$1"
    NODE=$1 /usr/bin/python3 "$helper" >"$scratch/$1" 2>"$scratch/log" &
    refused=$!
    await "node $1 answers" test -s "$scratch/$1"
    said "$1" 1 || fail "node $1 said $(cat "$scratch/$1"), not 1 (contention): $(cat "$scratch/log")"
    wait "$refused" || fail "node $1 failed: $(cat "$scratch/log")"
    refused=
}

# kept LOOKS says whether node 0 has found so many times that it has the lock. It moves ends on, unless the key may have
# expired in between: the helper would have made it anew.
kept() {
    local expiration
    said 0 '00*' || fail "node 0 has lost the lock: $(cat "$scratch/0")"
    expiration=$(curl --silent --max-time 60 "$lock" | sed -nE 's/.*_0","expiration":"([^"]+)".*/\1/p')
    if [ -n "$expiration" ] && ! late; then ends=$(date --date "$expiration" +%s); fi
    said 0 "0\{$1,\}"
}

hold 0
await "node 0 has the lock" said 0 '00*'
lost 1
# These looks outlast the TTL: without being refreshed the key would be gone, as that of node 1 is, whose helper has ended.
await "node 0 still has the lock" kept $((ttl / 2 + 2))
await "the refused node has left the queue" queue 0

kill -9 "$holder"
wait "$holder" 2>/dev/null
lost 1
ends=
await "the keys of the killed and of the refused node expire" queue ''
hold 1
await "node 1 has the lock" said 1 '00*'
lost 0
kill "$holder"
wait "$holder" || fail "told to end, node 1 failed: $(cat "$scratch/log")"
holder=
[[ $(keys) != *1* ]] || fail "node 1 has not given the lock back: $(keys)"
echo "ok acquired, refused, refreshed, expired, released"
