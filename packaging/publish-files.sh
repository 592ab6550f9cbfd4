#!/bin/bash
# usage: REPOSITORY_URL=https://HOST/OWNER/NAME publish-files.sh DIRECTORY VERSION
# Creates the GitHub release of a tag that has been pushed, for `make publish-files`. The release gets
# the files that `make release` has written into DIRECTORY. gh takes its token from GH_TOKEN, and keeps
# the release a draft until all files have arrived.
set -euo pipefail
: "${REPOSITORY_URL:?is the address of the repository on GitHub}"
version=$2

# The changelog's links are relative to the repository's root, and a release's page is elsewhere.
notes=$("$(dirname "$0")/notes.sh" "$version" | sed -E "s|\]\(([^):#][^):]*)\)|]($REPOSITORY_URL/blob/v$version/\1)|g")
# GitHub breaks a release's text at every line end, so the lines of a paragraph or a list item are joined.
notes=$(sed -z -E 's/([^\n])\n *([^-|# \n])/\1 \2/g' <<<"$notes")

cd "$1"
sha256sum --check --strict --quiet SHA256SUMS
gh release create "v$version" --repo "$REPOSITORY_URL" --verify-tag --title "Pando $version" --notes-file - \
	pando[_-]"$version"[_-]* SHA256SUMS <<<"$notes"
