#!/bin/bash
# usage: PANDO_TEST_BINARY=FILE lastrelease.sh [PACKAGE ...]
# Runs the last release's own tests of the real binary against another binary. Nobody has adapted those tests to the changes
# since that release, so each failure is either a fault or a change that the changelog has to list.
# Tests that inject faults into a disk or a clock still run the last release, because they build their binary from its source.
set -euo pipefail
: "${PANDO_TEST_BINARY:?names the binary to test}"
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
commit=$(grep -oE '\b[0-9a-f]{40}\b' "$root/test/harness/server/release.go" | tail -n 1)

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
chmod 755 "$old" # some tests run as another user
git clone --quiet --no-checkout "$root" "$old"
cd "$old"
git checkout --quiet "$commit"
test/harness/install/install.sh || true # a test that still lacks something says so

# These folders test the source tree, or build binaries of their own.
others='^pando/test/(arch|bench|harness|mutants|cluster/virtual|program/(deployed|packages|ports|image|chart|helm))(/|$)'
if [ $# -eq 0 ]; then
	mapfile -t suites < <(go list -tags long ./test/... | grep -vE "$others")
	set -- "${suites[@]}"
fi
go run ./test/harness/run -count=1 -vet=off -timeout 60m -tags long -p 3 "$@"
