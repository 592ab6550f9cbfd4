#!/bin/bash
# usage: install.sh [ci]
# Installs the programs that the tests need, with those of test/clients/install.sh. With the word ci, it installs only what
# .ci/run needs. Idempotent, and quick when nothing is missing.
#
# Exit codes: 0 all is there; 2 something is missing and was not installed (see packages.sh and node.sh); else it failed.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tier=${1:-all}

has() { command -v "$1" >/dev/null; }

packages=()
has gcc || packages+=(gcc libc6-dev)
has etcd || packages+=(etcd-server)
has busybox || packages+=(busybox)
has zsh || packages+=(zsh)
has jq || packages+=(jq)
has openssl || packages+=(openssl)
has pgrep || packages+=(procps)
has mkfs.ext4 || packages+=(e2fsprogs)
has mkfs.xfs || packages+=(xfsprogs)
has strace || packages+=(strace)
has nft || packages+=(nftables)
has mkfs.btrfs || packages+=(btrfs-progs)
has nginx || packages+=(nginx)
has chromium-headless-shell || packages+=(chromium-headless-shell)
if [ "$tier" != ci ]; then
	has discovery.etcd.io || packages+=(etcd-discovery)
	has systemd-analyze || packages+=(systemd)
	has systemd-nspawn || packages+=(systemd-container)
	has mmdebstrap || packages+=(mmdebstrap)
	has qemu-aarch64 || packages+=(qemu-user)
	has vde_switch || packages+=(vde-switch)
	has wirefilter || packages+=(vde-wirefilter)
	has haproxy || packages+=(haproxy)
	has caddy || packages+=(caddy)
	[ -d /usr/lib/python3/dist-packages/etcd3gw ] || packages+=(python3-etcd3gw)
	has promtool || packages+=(prometheus)
fi

sh "$here/../../clients/install.sh" "${packages[@]}" # also checks Node.js
for dir in "$here/../../program/browser" "$here/../jslint"; do
	[ "$dir/node_modules/.package-lock.json" -nt "$dir/package-lock.json" ] || (cd "$dir" && npm ci --no-audit --no-fund)
done
[ "$tier" != ci ] || exit 0

# The suites that need it say what they lack.
"$here/kubernetes.sh" || echo "Kubernetes was not installed" >&2
"$here/rclone.sh" || echo "rclone was not installed" >&2
"$here/oldetcd.sh" || echo "etcd 3.2 and 3.3 were not installed" >&2
"$here/debian.sh" || echo "the Debian for containers was not installed" >&2
"$here/releases.sh" || echo "the modules of earlier releases were not downloaded" >&2
