#!/bin/sh
# usage: notes.sh VERSION
# Prints the text of a release, which is its section of ./CHANGELOG.md without the heading.
# Fails unless the heading has a date.
set -eu
awk -v version="$1" '
	/^## / {
		inside = $2 == version && $4 ~ /^[0-9]+-[0-9]+-[0-9]+$/
		found += inside
		next
	}
	inside { print }
	END { exit !found }
' CHANGELOG.md || {
	echo "CHANGELOG.md has no dated section for $1" >&2
	exit 1
}
