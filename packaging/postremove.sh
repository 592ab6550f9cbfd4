#!/bin/sh
# Runs after a version was removed. The data and the user it belongs to stay, also when Debian purges the package: no package
# manager should be able to delete the only copy of a cluster.
set -e

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
case $1 in
purge) rm -f /etc/default/pando ;;
remove | 0) ;;
*) exit 0 ;;
esac
kept=
for dir in /var/lib/pando /var/backups/pando; do
	rmdir $dir 2>/dev/null || true # only if nothing is in it
	[ ! -d $dir ] || kept="$kept $dir"
done
if [ -n "$kept" ]; then
	echo "pando: the data in$kept is still there. To delete it: rm -r$kept && userdel pando"
elif [ "$1" = purge ] && getent passwd pando >/dev/null; then
	userdel pando
fi
