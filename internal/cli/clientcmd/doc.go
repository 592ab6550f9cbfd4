// Package clientcmd is the command-line client: `pando get /x`, and the same binary called by the name etcdctl,
// which then behaves as etcd's client for the v2 API does: its commands, flags, variables, output and exit
// statuses.
//
// The package owns the table of commands, and the code that has to know all commands: dispatch, help,
// completion, and the advice after an error. The commands themselves are functions in the packages
// keycmd, treecmd, admincmd and backupcmd beside this package.
package clientcmd
