// Package scenario has no code of its own: its tests put clusters of three and more through what docs/dev/spec lists, and hold Pando
// to what is wanted there, etcd to what was measured. A test bears the number of its scenario. These tests need real
// processes, for signals, disks, clocks, etcd or earlier releases. A test that only cuts links, stops members and waits
// belongs in cluster/virtual.
//
// PANDO_TEST_CLUSTER_BINARY points them at a real etcd 2.3 or 3.4.
//
// Clusters have to keep every guarantee while their network is cut and their members are killed, frozen
// and replaced. The random faults include full and slow disks, and wrong clocks on any number of
// members. Members also have to catch up over a slow link, or start before the others with an emptied
// disk.
//
// PANDO_TEST_CLUSTER_TIME says for how long the tests of random faults begin further passes, and `make
// test-faults` sets it to ten minutes. Each test always completes one pass, which in
// TestKillPauseRestart has every kind of fault.
package scenario
