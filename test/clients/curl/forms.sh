#!/bin/bash
# The ways in which people hand curl a value. Each is stored as it is, or
# refused with a word on how to send it; none makes the key empty. etcd does
# the latter, so this program is for Pando alone.
#
#     bash forms.sh http://127.0.0.1:2379
set -u

key=$1/v2/keys/curl-forms-$$
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

fail() {
    printf 'curl: %s\n' "$*" >&2
    exit 1
}

put() { curl --silent --show-error --max-time 60 -XPUT "$key" "$@"; }

# stores VALUE ARGS... sends a value and compares what a reader gets.
stores() {
    local want="\"value\":\"$1\"" got
    shift
    put "$@" >/dev/null || fail "$*: status $?"
    got=$(curl --silent --max-time 60 "$key")
    [[ $got == *"$want"* ]] || fail "$*: got $got"
}

# refuses ARGS... expects error 210 and a key that is as it was.
refuses() {
    local before got
    before=$(curl --silent --max-time 60 "$key")
    got=$(put "$@")
    [[ $got == *'"errorCode":210,'*'--data-urlencode value@file'* ]] || fail "$*: got $got"
    [ "$(curl --silent --max-time 60 "$key")" = "$before" ] || fail "$*: the key has changed"
}

printf 'one & "two"; 100%%\n' >"$scratch/file"
file='one \u0026 \"two\"; 100%\n'
printf 'value=packed' | gzip >"$scratch/form.gz"

stores new -d value=new
stores multi -F value=multi
stores "$file" -F "value=<$scratch/file"
stores "$file" -F "value=@$scratch/file" -F ttl=600
stores "$file" --data-urlencode "value@$scratch/file"
stores untyped -H 'Content-Type:' -d value=untyped
stores json -H 'Content-Type: application/json' -d value=json
stores packed -H 'Content-Encoding: gzip' --data-binary "@$scratch/form.gz"
refuses -d new
refuses -d '{"value":"new"}'
refuses -H 'Content-Type: application/json' -d '{"value":"new"}'
refuses -T "$scratch/file"
refuses --data-binary "@$scratch/file"
echo "ok forms"
curl --silent --fail --output /dev/null -XDELETE "$key" || fail "remove the program's key"
