#!/bin/bash
# Downloads the Go modules of the earlier releases. The first suite that needs a release builds it, and
# that suite may run in a network namespace, where nothing can be downloaded.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

sources=$(mktemp -d)
trap 'rm -rf "$sources"' EXIT
for commit in $(grep -oE '\b[0-9a-f]{40}\b' test/harness/server/release.go); do
	git --git-dir=.git archive --prefix="$commit/" "$commit" | tar -x -C "$sources"
	go -C "$sources/$commit" list -buildvcs=false -deps . >/dev/null
done
