// Package recovery tests `pando recover` and `pando rejoin` with the real program, for clusters with
// etcd's flags and with --init. No test changes a member's settings unless it says so. The random
// series of recoveries are in test/cluster/lives, and the manual's recipe in test/program/deployed.
package recovery
