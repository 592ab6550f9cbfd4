// Package ctl is the command-line client: `pando get /x`, and the same binary called by the name etcdctl,
// which then behaves as etcd's client for the v2 API does: its commands, flags, variables, output and exit
// statuses. Where the two differ, session.etcdctl says which of them was called.
//
// The files:
//
//	ctl.go        from the words of the command line to a command that runs
//	report.go     errors as texts, advice and exit statuses
//	flags.go      flags anywhere on the line, and those that every command has
//	session.go    the connection to the cluster, made when a command asks for it
//	input.go      passwords and other input, and --total-timeout, which pauses for them
//	local.go      the member on this machine, for a command that names no server
//	space.go      the keys of the API that --v3 chooses; hint.go names the other API
//	commands.go   the table of commands
//	keys.go       set, get, rm, ls and their kin; print.go has the output formats
//	getwait.go    get --wait
//	watch.go      watch and exec-watch
//	members.go    members; health.go asks them how they are, quorum.go how many are left
//	status.go     the cluster and its problems on one screen
//	roster.go     the way to each member, for commands that ask them all
//	users.go      users, roles, authentication
//	share.go      directories that both APIs have
//	history.go    who changed what; top.go shows who causes load
//	migrate.go    the move from etcd: check, status, finish
//	browse.go     tree, du, diff
//	rename.go     cp, mv, prune
//	edit.go       a value in an editor
//	lock.go       lock; elect.go has elect, lease.go what both do while they hold the key
//	atomic.go     --atomic of import, cp and mv
//	changes.go    finds and writes the differences of two trees
//	files.go      the files that import and diff take
//	export.go     export; exportv3.go has --to-etcd3
//	import.go     import
//	undo.go       undo; undoreport.go has its JSON, at.go has --at
//	terminal.go   keeps users' text from steering a terminal, and passwords out of messages
//	suggest.go    command lines that are printed for people to paste
//	mirror.go     mirror; sides.go has its two ends, and tells whether they are one cluster
//	mirrorcopy.go the full copy with which a mirror begins, and its guards against a lost source
//	backup.go     backup, restore, dump-log; retention.go says which backups stay
//	inspect.go    inspect
//	bucket.go     a backup URL in place of a file, for restore, inspect and undo
//	completion.go completion for shells
//	bashline.go   how bash splits and quotes the words to complete
//	help.go       what --help says, and what was probably meant
//
// A command is a function that declares its flags and returns what is to be done. It writes to the session,
// never to the process' own files, and passes its results to session.show, so that -o json works. It says by
// its error how the process ends.
package ctl
