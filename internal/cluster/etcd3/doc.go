// Package etcd3 has what is special when Pando takes the place of etcd 3, and while it runs in one
// cluster with etcd 3.2 to 3.5.
//
// The protocol between members is etcd's anyway. The danger is an entry that two members carry out
// differently, so a cluster that may have such members is "beside etcd 3" (store.View.BesideEtcd3),
// and Pando proposes there only what etcd carries out alike. The first Pando that hears a live
// etcd 3 writes the migration flag into the tree. It outlives the last etcd, which may come back and
// replay the log, until an administrator removes it.
//
// It promises
//   - that no raft message goes to or comes from an etcd 3 whose version it has not approved;
//   - that a start beside one that it refuses ends before the data directory is touched;
//   - that a member whose v3 keys differ from those of etcd 3.4 or 3.5 stops;
//   - that no live move from etcd 3.2 or 3.3 begins while the v3 API is in use, or after a stopped move.
//
// The engine's rules for this state are in raft/compat.go, those for v3 entries in internal/v3db/etcd3.go.
//
// # Files
//
//	etcd3.go    Etcd3: the state, and which peers take part
//	program.go  what a member runs, and which versions are refused
//	old.go      when etcd 3.2 and 3.3 can move live
//	survey.go   asking the others before a takeover or a join
//	routes.go   what etcd asks on the peer port, and what Pando asks there
//	hashes.go   comparing the keys with those of the etcds
//	migration.go  the flag, and what a member checks while it is there
//	status.go   who runs what, and when the flag may end
//	takeover.go  the restrictions that stay in force after a takeover
//	demands.go   refuses certificate flags that contradict those restrictions
//	settings.go  the settings with which a takeover is refused
package etcd3
