// Package v3 has no code of its own: its tests speak etcd's v3 API, over real connections, to the real binary. They compare its
// answers with those of the installed etcd 3.4, and kill it while clients write on both APIs.
//
// TestBackupLaw draws a cluster and a way to back it up, and checks the job, the restored data, each
// client's access, and what the commands print. It needs root, for two machines. PANDO_TEST_BACKUPS is
// the number of random cases, which is 3 by default.
package v3
