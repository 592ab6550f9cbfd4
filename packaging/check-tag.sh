#!/bin/bash
# usage: TAG=TAG check-tag.sh VERSION
# Fails unless the checkout in the working directory may be published as TAG, for `make check-tag`.
# The changelog has to date the version, and to name the commit that was tested. A commit cannot name
# itself, so the tag is on a later commit, which may differ only in Markdown files.
set -euo pipefail
version=$1

refuse() {
	echo "cannot publish: $1" >&2
	exit 1
}

[ "${TAG:-}" = "v$version" ] || refuse "TAG is '${TAG:-}', but config/version.go needs v$version"
for field in version appVersion; do
	grep -qxF "$field: $version" packaging/helm/pando/Chart.yaml || refuse "the $field in Chart.yaml is not $version"
done

notes=$("$(dirname "$0")/notes.sh" "$version")
naming='This release is commit `([0-9a-f]+)`'
[[ $notes =~ $naming ]] || refuse "CHANGELOG.md does not name the commit of $version that was tested"
tested=${BASH_REMATCH[1]}
git merge-base --is-ancestor "$tested" HEAD || refuse "the tested commit $tested is not in this checkout's history"
untested=$(git diff --name-only "$tested" -- ':!*.md')
[ -z "$untested" ] || refuse "these files have changed since the tested commit $tested:"$'\n'"$untested"
