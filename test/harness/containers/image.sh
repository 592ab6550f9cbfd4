#!/bin/bash
# Builds the Dockerfile in the working directory as localhost/pando:test, inside sandbox.sh.
# No registry is needed: this machine's programs, Go and caches stand in for the image golang.
set -euo pipefail

cat >/etc/containers/storage.conf <<END
[storage]
driver = "overlay"
graphroot = "$PANDO_TEST_SANDBOX/podman"
runroot = "/run/podman-storage"
END
cat >/etc/containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"] # the defaults may be above the machine's limits
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
[network]
network_backend = "netavark"
END

go=$(sed -n 's/^ARG GO=//p' Dockerfile)
base=$(mktemp -d)
mkdir "$base/tmp"
for dir in bin lib lib64; do ln -s "usr/$dir" "$base/$dir"; done
cp --parents /etc/ssl/certs/ca-certificates.crt "$base"
tar -C "$base" -c . | podman import --quiet \
	--change 'ENV PATH=/go/root/bin:/usr/bin' --change 'ENV GOPROXY=off' \
	--change 'ENV GOCACHE=/go/cache' --change 'ENV GOMODCACHE=/go/modules' \
	- "docker.io/library/golang:$go-bookworm"
flags=(--pull=never --network none --layers=false --build-arg "GO=$go" --build-arg ALLOW_OLD_GO=yes
	--volume /usr:/usr:ro --volume "$(go env GOROOT):/go/root:ro"
	--volume "$(go env GOCACHE):/go/cache" --volume "$(go env GOMODCACHE):/go/modules")
podman build --format docker --tag localhost/pando:test "${flags[@]}" .
printf '%q ' "${flags[@]}" >"$PANDO_TEST_SANDBOX/build-flags" # for tests that build the Dockerfile again
