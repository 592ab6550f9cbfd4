#!/bin/bash
# usage: kubernetes.sh [--where]
# Installs kube-apiserver and kubeadm from conda-forge into the user's cache, unless PATH has them.
# Without micromamba, or with INSTALL=no, it does nothing: their test then says what it lacks.
# --where prints the directory of the programs instead.
set -euo pipefail

version=1.34.3
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/pando-test/kubernetes-$version
if [ "${1:-}" = --where ]; then
	echo "$prefix/bin"
	exit
fi

has() { PATH=$PATH:$prefix/bin command -v "$1" >/dev/null; }
if has kube-apiserver && has kubeadm || ! has micromamba || [ "${INSTALL:-}" = no ]; then
	exit 0
fi
echo "The tests need Kubernetes $version from conda-forge: 470 MB in $prefix"
rm -rf "$prefix" # what an interrupted run has left
micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge \
	"kubernetes-server=$version"
