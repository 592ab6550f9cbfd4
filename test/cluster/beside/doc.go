// Package etcd3 tests Pando as a member of a running cluster of etcd 3.4 or 3.5: the etcd in PATH,
// or the one that PANDO_LIVES_ETCD names.
//
// Pando joins that cluster, and leaves it again. The tests cover learners, snapshots, TLS, passwords,
// alarms, etcd versions that Pando refuses, and `pando migrate`. The tests in old_test.go move from
// etcd 3.2 and 3.3, which TestFaultsBesideOldEtcd in cluster/scenario does under random faults.
package etcd3
