// Package etcd3 tests Pando as a member of a running cluster of etcd 3.4 or 3.5: the etcd in PATH,
// or the one that PANDO_LIVES_ETCD names.
//
// Pando joins that cluster, and leaves it again. The tests cover learners, snapshots, TLS, passwords,
// alarms, etcd versions that Pando refuses, and `pando migrate`.
package etcd3
