#!/bin/bash
# usage: oldetcd.sh [--where SERIES]
# Installs etcd 3.2 and 3.3, each with its etcdctl, from conda-forge into the user's cache. Without micromamba, or with
# INSTALL=no, it does nothing. --where prints the directory of the programs of a series, such as 3.3, instead.
set -euo pipefail

cache=${XDG_CACHE_HOME:-$HOME/.cache}/pando-test
if [ "${1:-}" = --where ]; then
	echo "$cache/etcd-$2/bin"
	exit
fi
for version in 3.2.21 3.3.15; do
	prefix=$cache/etcd-${version%.*}
	if [ ! -x "$prefix/bin/etcd" ] && [ "${INSTALL:-}" != no ] && command -v micromamba >/dev/null; then
		echo "The tests need etcd $version from conda-forge: about 50 MB in $prefix"
		rm -rf "$prefix" # what an interrupted run has left
		micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "etcd=$version"
	fi
done
