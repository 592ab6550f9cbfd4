#!/bin/bash
# usage: kubernetes.sh [--where]
# Installs Kubernetes, Helm and CoreDNS from conda-forge into the user's cache, unless PATH has them.
# Without micromamba, or with INSTALL=no, it does nothing: their tests then say what they lack.
# --where prints the directories of the programs instead, as PATH has them.
set -euo pipefail

version=1.34.3 helm=4.2.0
cache=${XDG_CACHE_HOME:-$HOME/.cache}/pando-test
where=$cache/kubernetes-$version/bin:$cache/helm-$helm/bin
if [ "${1:-}" = --where ]; then
	echo "$where"
	exit
fi

has() { PATH=$PATH:$where type "$@" >/dev/null 2>&1; }
create() {
	echo "The tests need ${*:3} from conda-forge: $2 in $cache/$1"
	rm -rf "${cache:?}/$1" # what an interrupted run has left
	micromamba create --quiet --yes --prefix "$cache/$1" --override-channels --channel conda-forge "${@:3}"
}
if ! has micromamba || [ "${INSTALL:-}" = no ]; then
	exit 0
fi
has kube-apiserver kubeadm kubelet || create "kubernetes-$version" "470 MB" "kubernetes-server=$version"
has helm kubectl coredns || create "helm-$helm" "250 MB" "kubernetes-helm=$helm" "kubernetes-client=$version" coredns=1.8.4
