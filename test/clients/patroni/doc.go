// Package patroni proves that Patroni keeps a PostgreSQL cluster on three Pandos, with nothing but etcd: or etcd3: in its
// configuration: it bootstraps, switches over, goes on when users and roles are enabled, and survives the loss of a
// database's machine and of Pando's leader, each without anybody's help. All processes are real, and die as by kill -9.
// A Pando with a wrong clock does not change the primary.
// In a shared directory, members of both kinds keep one database, and move from etcd: to etcd3: while it runs.
// A database also stays writable while the members of a running etcd are exchanged for Pandos.
// A database never has two primaries while its Pandos are recovered from a survivor or a backup.
//
// The test needs root, to give each PostgreSQL a process namespace that can be killed as a whole.
//
// An ordinary day with TLS, passwords and a rolling restart must leave no warning.
package patroni
