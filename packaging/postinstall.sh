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

# systemd 219 has no option --value.
process_of() { systemctl show --property MainPID "$1" | cut -d= -f2-; }

# quoted prints the lines of a file in /proc that match a pattern, as words for the shell.
quoted() { LC_ALL=C sed -znE "/$2/ { s/'/'\\\\''/g; s/.*/'&' /p }" "$1" | tr -d '\0'; }

# The check needs the settings of the service. Variables may hold a token, and every user can read a
# command line, so they go through a pipe.
healthy() {
	process=$(process_of "$1")
	[ "$process" != 0 ] || return 1
	variables=$(quoted "/proc/$process/environ" '^(PANDO|ETCD)_\w+=')
	command=$(quoted "/proc/$process/cmdline" '^')
	printf 'export PATH %s; set -- %s; shift; exec /usr/bin/pando health "$@"' "$variables" "$command" | env -i sh
} >/dev/null 2>&1

# Debian's policy forbids an action with status 101. Other statuses do not stop deb-systemd-invoke either.
restart_is_forbidden() {
	[ -x /usr/sbin/policy-rc.d ] || return 1
	/usr/sbin/policy-rc.d "$1.service" restart
	[ $? = 101 ]
}

# The member hands over its leadership and stops in good order. It is waited for, so that machines
# that are upgraded one after the other never lack two members. If it does not keep running, the
# script fails, so that a playbook halts before the next machine. A member that runs may only lack a quorum.
restart() {
	if restart_is_forbidden "$1"; then
		echo "pando: policy-rc.d forbids a restart, so the old program still runs. Later, run: systemctl restart $1"
		return
	fi
	systemctl restart "$1" || true
	started=$(process_of "$1")
	for _ in $(seq 30); do
		if healthy "$1"; then
			echo "pando: $1.service restarted, and healthy"
			return
		fi
		sleep 1
	done
	# Another process means that systemd keeps restarting a member that exits.
	if [ "$started" = 0 ] || [ "$(process_of "$1")" != "$started" ]; then
		echo "pando: $1.service does not keep running after its restart. Upgrade no other member. See: journalctl --unit $1" >&2
		exit 1
	fi
	echo "pando: not healthy 30 s after its restart. Before you upgrade another member: journalctl --unit $1" >&2
}

guide=/usr/share/doc/pando/docs/migration.md

# The commands are those of the guide. They cannot know a data directory that a flag names.
warn_of_purge() {
	echo "pando: WARNING: etcd.service starts Pando. If etcd's package is purged, Debian stops that"
	echo "service and DELETES /var/lib/etcd with all data in it."
	words=$(tr -cd '\0' 2>/dev/null <"/proc/$(process_of etcd)/cmdline" | wc -c)
	if [ "$words" != 1 ]; then
		echo "Move to Pando's own service, as \"Replace a single server\" in $guide shows."
		return
	fi
	cat <<'END'
Let the user pando read any certificates. Then run this as root, on one member at a time, to move
the settings and the data to Pando's own service:

    tr '\0' '\n' <"/proc/$(systemctl show -p MainPID etcd | cut -d= -f2-)/environ" |
      grep -E '^(ETCD_|PANDO_|AWS_)' >>/etc/default/pando &&
    data=$(sed -n 's/^ETCD_DATA_DIR=//p' /etc/default/pando | tail -1) && ls -d "${data:?}/member" &&
    ! mountpoint "$data" && mkdir -p /var/lib/pando && rmdir /var/lib/pando &&
    systemctl disable --now etcd &&
    mv -T "$data" /var/lib/pando && chown -R pando: /var/lib/pando &&
    sed -i '/^ETCD_DATA_DIR=/d' /etc/default/pando &&
    systemctl enable --now pando &&
    rm -f /etc/systemd/system/etcd.service.d/pando.conf && systemctl mask etcd

END
	echo "If the data or the log has a disk of its own, first read $guide."
}

# A service that keeps exiting is not active, and a second try of the upgrade has to fail like the first.
if systemctl --quiet is-active pando || systemctl show --property SubState pando | grep -q =auto-restart; then
	restart pando
	exit 0
fi
# The guide of earlier releases had etcd's unit run Pando. The running program decides about the
# restart: while etcd still runs there, a restart would move its data to Pando.
case $(readlink "/proc/$(process_of etcd)/exe") in
/usr/bin/pando*)
	restart etcd
	warn_of_purge >&2
	;;
*)
	if systemctl show --property ExecStart etcd | grep -q 'path=[^ ]*pando '; then
		warn_of_purge >&2
	elif systemctl --quiet is-active etcd || systemctl --quiet is-enabled etcd 2>/dev/null; then
		echo "pando: this machine runs etcd. To put Pando in its place, follow $guide"
	elif ! systemctl --quiet is-enabled pando 2>/dev/null; then
		echo "pando: look at /etc/default/pando, then: systemctl enable --now pando"
	fi
	;;
esac
