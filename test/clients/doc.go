// Package clients proves that programs which speak etcd's API, most of them
// v2, through their usual client libraries work against the real Pando binary,
// unchanged.
//
// Each client has a short program of its own in a directory below this one.
// A program takes the server's client URL as its only argument, checks every
// answer, and exits non-zero with a message that names what was wrong. It
// keeps to keys of its own, so that it may also be pointed at a server that
// holds other data.
//
// TestEtcdctlTwins gives Pando's etcdctl and Debian's the same random commands, and both must print and
// change the same. PANDO_TEST_COMMANDS sets the number of commands, which is 300 by default.
//
// The tests need what install.sh installs, and fail where something is missing: `make test-clients`.
package clients
