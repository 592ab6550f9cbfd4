#!/bin/bash
# usage: rclone.sh [--where]
# Installs rclone from conda-forge into the user's cache: Debian's has no S3 server.
# Without micromamba, or with INSTALL=no, it does nothing. --where prints the program's directory instead.
set -euo pipefail

version=1.73.3
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/pando-test/rclone
if [ "${1:-}" = --where ]; then
	echo "$prefix/bin"
elif [ ! -x "$prefix/bin/rclone" ] && [ "${INSTALL:-}" != no ] && command -v micromamba >/dev/null; then
	echo "The tests need rclone from conda-forge: 100 MB in $prefix"
	rm -rf "$prefix" # what an interrupted run has left
	micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "rclone=$version"
fi
