#!/bin/bash
# usage: sandbox.sh COMMAND [ARGUMENT ...]
# Runs a command in namespaces and control groups of its own, on a network with no way out. What
# container engines write to the system's directories goes to a scratch directory, and the kernel's
# settings are read-only. All processes, mounts and files end with the command.
set -euo pipefail

outside() {
	PANDO_TEST_SANDBOX=$(mktemp -d /tmp/pando-XXXXXX) # short, for the paths of sockets
	export PANDO_TEST_SANDBOX
	groups=()
	trap 'for g in "${groups[@]}"; do find "$g" -depth -type d -delete; done; rm -rf "$PANDO_TEST_SANDBOX"' EXIT
	while read -r top type options; do
		parent=$top # in version 2, a group with processes passes no controllers on
		while IFS=: read -r _ controllers path; do
			[[ ,$options, != *,$controllers,* || ! -d $top$path ]] || parent=$top$path
		done </proc/self/cgroup
		group=$parent/${PANDO_TEST_SANDBOX##*/}
		mkdir "$group"
		groups+=("$group")
		if [[ $type == cgroup && $options == *cpuset* ]]; then
			cp "$parent"/cpuset.{cpus,mems} "$group"
		fi
	done < <(hierarchies)
	(
		for group in "${groups[@]}"; do echo 0 >"$group/cgroup.procs"; done
		exec setpriv --pdeathsig KILL unshare --net --mount --uts --ipc --cgroup --pid --kill-child --mount-proc "$0" "$@"
	)
}

hierarchies() { findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET,FSTYPE,FS-OPTIONS; }

inside() {
	while read -r top type options; do
		umount "$top"
		mount -t "$type" -o "$options" cgroup "$top"
		if [ "$type" = cgroup2 ]; then
			mkdir "$top/init"
			echo 0 >"$top/init/cgroup.procs"
		fi
	done <<<"$(hierarchies)"
	for dir in /etc /var/lib /var/log /var/cache; do
		scratch=$PANDO_TEST_SANDBOX/system$dir
		mkdir -p "$scratch"/{upper,work}
		mount -t overlay -o "lowerdir=$dir,upperdir=$scratch/upper,workdir=$scratch/work" overlay "$dir"
	done
	for dir in /run /dev/shm; do mount -t tmpfs none "$dir"; done
	for dir in /proc/sys/{kernel,vm,fs}; do mount --bind -o ro "$dir" "$dir"; done
	rm -rf /etc/resolv.conf /etc/hosts /etc/cni /etc/containers/{storage,containers}.conf
	echo nameserver 127.0.0.1 >/etc/resolv.conf
	echo 127.0.0.1 localhost node >/etc/hosts
	hostname node
	ip link set lo up
	unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!DOCKER_@}" "${!CONTAINER@}" "${!HELM_@}" KUBECONFIG
	mkdir "$PANDO_TEST_SANDBOX/tmp"
	TMPDIR=$PANDO_TEST_SANDBOX/tmp "$@" || exit # this shell stays process 1, and reaps orphans
}

if [ $$ -eq 1 ] && [ -n "${PANDO_TEST_SANDBOX:-}" ]; then inside "$@"; else outside "$@"; fi
