// Package etcd3 tests Pando as a member of a running cluster of etcd 3.4 or 3.5: the etcd in PATH,
// or the one that PANDO_LIVES_ETCD names.
package etcd3
