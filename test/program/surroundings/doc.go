// Package surroundings runs clients in the ordinary places where users run them: behind balancers,
// gateways and proxies, by names that the server does not know, and at etcd. A guard that judges by a
// sign which innocent clients also show fails here. surroundings_test.go has the table.
//
// TestCommands runs each command first at a server with nothing in between. In each surrounding, the
// command then has to print the same, change the same, and cost about as many requests and bytes.
// If a surrounding lacks something that the command needs, the command may fail, but has to say so.
// The commands and their arguments come from the binary's help, so a new command is covered by itself.
// With -v, the test prints the counts.
//
// TestLibraries sends the README's requests with the headers in testdata/libraries.txtar.
// TestRestore restores the cluster behind each surrounding while commands follow it.
//
// Without the tag full, as in CI, each test runs in a few surroundings, and the commands user, role
// and auth are left out.
package surroundings
