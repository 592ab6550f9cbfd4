// Package scenario has no code of its own: its tests put clusters of three and more through what docs/dev/spec lists, and hold Pando
// to what is wanted there, etcd to what was measured. A test bears the number of its scenario.
//
// PANDO_TEST_CLUSTER_BINARY points them at a real etcd 2.3 or 3.4.
package scenario
