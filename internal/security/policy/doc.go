// Package policy is the one view of who may do what in both APIs, and changes it as a file says.
//
// The users and roles stay where etcd keeps them: v2's in the tree, and v3's in the database. This
// package stores nothing, and adds no kind of log entry.
//
//	service.go  what the package needs of a member
//	pattern.go  the keys that a role reaches, in each API's terms
//	path.go     the paths that name keys in both APIs
//	rules.go    one reading of both APIs, and the summary of a user's rights
//	who.go      the clients that can read or write a key
//	below.go    the clients that reach only keys below a directory
//	owner.go    which users belong to `pando cert`, and not to a file
//	file.go     the file, its form in JSON, and its checks
//	export.go   the file that describes the rules
//	plan.go     the steps from the rules to a file
//	import.go   the refusals of an import, and the run of its steps
//	writers.go  each step as changes of v2's and v3's records
//	caller.go   whether a client may make those steps
//
// It promises
//   - that Who asks the code that decides requests, and matches no pattern to decide a right;
//   - that importing an export changes nothing, even with Prune;
//   - that deleting lines from an export, and importing it with Prune, ends their rights or is refused;
//   - that a refused import has changed nothing;
//   - that an interrupted import allows nothing that neither the old rules nor the file allow, and
//     that another run completes it.
package policy
