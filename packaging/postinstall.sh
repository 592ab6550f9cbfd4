#!/bin/sh
# Runs after each installation, upgrade and downgrade, on Debian and Fedora alike. It may run again after a failure.
set -e

getent group pando >/dev/null || groupadd --system pando
getent passwd pando >/dev/null ||
	useradd --system --gid pando --home-dir /var/lib/pando --no-create-home --shell /usr/sbin/nologin pando
[ -e /var/lib/pando ] || install -d -o pando -g pando -m 700 /var/lib/pando
[ -e /var/backups/pando ] || install -d -o pando -g pando -m 700 /var/backups/pando

# No package owns the settings, so that nobody is asked about a file that was there before the package.
# They may hold a token, so other users cannot read them.
[ -e /etc/default/pando ] || install -D -g pando -m 640 /usr/share/pando/default /etc/default/pando

# An etcdctl that is a file of another package stays.
if command -v update-alternatives >/dev/null && { [ -L /usr/bin/etcdctl ] || ! [ -e /usr/bin/etcdctl ]; }; then
	update-alternatives --install /usr/bin/etcdctl etcdctl /usr/bin/pando 10
fi

if [ -e /etc/systemd/system/pando.service ]; then
	echo "pando: /etc/systemd/system/pando.service hides the package's unit. Remove it if it was installed by hand," \
		"and /usr/local/bin/pando; then: systemctl daemon-reload && systemctl restart pando" >&2
fi

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
if ! systemctl --quiet is-active pando; then
	systemctl --quiet is-enabled pando 2>/dev/null || echo "pando: look at /etc/default/pando, then: systemctl enable --now pando"
	exit 0
fi

# The check needs the settings of the service. They may hold a token, and every user can read a command line, so they go
# through a pipe, quoted for the shell.
healthy() {
	process=$(systemctl show --property MainPID --value pando)
	settings=$(LC_ALL=C sed -znE "/^(PANDO|ETCD)_\w+=/ { s/'/'\\\\''/g; s/.*/export '&';/p }" "/proc/$process/environ" | tr -d '\0')
	[ "$process" != 0 ] && printf '%s exec /usr/bin/pando health' "$settings" | env -i sh
} >/dev/null 2>&1

# The member hands over its leadership and stops in good order. It is waited for, so that machines that are upgraded one after
# the other never lack two members.
systemctl restart pando || true
for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30; do
	if healthy; then
		echo "pando: restarted, and healthy"
		exit 0
	fi
	sleep 1
done
echo "pando: not healthy 30 s after its restart. Before you upgrade another member: journalctl --unit pando" >&2
