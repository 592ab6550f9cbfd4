// Package scenario has no code of its own: its tests put clusters of three and more through what docs/dev/spec lists, and hold Pando
// to what is wanted there, etcd to what was measured. A test bears the number of its scenario. These tests need real
// processes, for signals, disks, clocks, etcd or earlier releases. A test that only cuts links, stops members and waits
// belongs in cluster/virtual.
//
// PANDO_TEST_CLUSTER_BINARY points them at a real etcd 2.3 or 3.4.
package scenario
