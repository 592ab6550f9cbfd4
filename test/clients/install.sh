#!/bin/sh
# usage: install.sh [PACKAGE ...]
# Installs what the tests with real clients need on Debian 12, and the packages
# that are named: Debian packages, node-etcd from npm and two Go clients from the
# module proxy. It may be run again and again; what is there already is left alone,
# and no service is started. Needs Go and Node.js. Exit status:
#
#     0  everything is there
#     2  Node.js or Debian packages are missing, see node.sh and packages.sh in ../harness/install
#     *  an installation failed; what was said stands above
set -eu
cd "$(dirname "$0")"

# The packages whose tools the tests call.
packages='curl etcd-client iproute2 python3-etcd python3-etcd3 python3-etcd3gw
    patroni postgresql-15 python3-tooz ctdb vip-manager
    golang-github-xordataexchange-crypt gpg gpg-agent gpgconf'
# shellcheck disable=SC2086 # a list of words
../harness/install/packages.sh "$@" $packages

../harness/install/node.sh
# npm writes the hidden file when it has finished.
if ! [ node/node_modules/.package-lock.json -nt node/package-lock.json ]; then
    (cd node && npm ci --no-audit --no-fund)
fi
(cd golang && GOWORK=off go mod download)
(cd openapi && GOWORK=off go mod download)

# A package that is there and does not work is found here, not in a test.
ETCDCTL_API=2 etcdctl --version >/dev/null
/usr/bin/python3 -c 'import etcd, etcd3, etcd3gw, tooz.drivers.etcd'
(cd node && node -e 'require("node-etcd")')
