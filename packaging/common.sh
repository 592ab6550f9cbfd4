#!/bin/bash
# usage: common.sh DIRECTORY BINARY VERSION
# Gathers the files that the archives and packages of all architectures share. The man page and the
# completions come from BINARY, which has to run on this machine. It runs in the repository's root.
set -euo pipefail
out=$1 pando=$2 version=$3

mkdir -p "$out/completions"
date=$(date --utc --date "@${SOURCE_DATE_EPOCH:-0}" +%F)
go run ./packaging/manpage "$pando" "$version" "$date" >"$out/pando.1"
for shell in bash zsh fish; do
	env -i "$pando" completion $shell >"$out/completions/pando.$shell"
done
cp -r --no-preserve=mode README.md CHANGELOG.md SECURITY.md docs docs/pando.service packaging/default "$out"
rm "$out"/docs/*.go
# The manual links to the Go examples. Links to the pages for contributors become plain text.
cp --parents --no-preserve=mode client/example*_test.go server/example_test.go "$out"
find "$out" -name '*.md' -exec sed -i -E 's#\[([^][]*)\]\((\.\./)*(test/|CONTRIBUTING)[^)]*\)#\1#g' {} +
