#!/bin/bash
# usage: debian.sh [--where]
# Installs a small Debian 12 into the user's cache, for the containers of test/harness/hosts. It has
# systemd, and Debian's etcd as a package in /srv/packages. It takes root and mmdebstrap; without
# them, or with INSTALL=no, the script does nothing. --where prints the directory instead.
set -euo pipefail

# The name changes with this script, so that no test gets an outdated system.
root=${XDG_CACHE_HOME:-$HOME/.cache}/pando-test/debian-$(sha256sum <"${BASH_SOURCE[0]}" | cut -c-8)
if [ "${1:-}" = --where ]; then
	echo "$root"
	exit
fi
if [ -d "$root" ] || [ "${INSTALL:-}" = no ] || [ "$(id -u)" -ne 0 ] || ! command -v mmdebstrap >/dev/null; then
	exit 0
fi

echo "The tests need a Debian 12 for containers: 250 MB in $root"
mkdir -p "$(dirname "$root")"
new=$(mktemp -d "$root.XXXXXX")
trap 'rm -rf --one-file-system "$new"' EXIT
# Its mounts end with the namespace, also if it is interrupted.
unshare --mount mmdebstrap --quiet --mode=root --variant=apt \
	--include=systemd-sysv,dbus,adduser,procps,curl,age \
	--aptopt='APT::Get::Assume-Yes "true"' \
	--customize-hook='chroot "$1" apt-get install --quiet --quiet --download-only --no-install-recommends etcd-server' \
	--customize-hook='mkdir "$1/srv/packages" && mv "$1"/var/cache/apt/archives/*.deb "$1/srv/packages"' \
	--customize-hook='rm -f "$1/etc/hostname" && : >"$1/etc/resolv.conf"' \
	bookworm "$new/root"
mv -T "$new/root" "$root"
