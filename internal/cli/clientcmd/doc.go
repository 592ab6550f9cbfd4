// Package clientcmd runs every command but the server: `pando get /x`, and the same binary called by the
// name etcdctl, which then behaves as etcd's client for the v2 API does: its commands, flags, variables,
// output and exit statuses.
//
// The package owns the table of commands, and the code that has to know all commands: dispatch, the check
// of a line, help, completion, and the advice after an error. All of these read a command's row, so they
// cannot disagree. The commands themselves are functions in the packages keycmd, treecmd, admincmd,
// backupcmd and localcmd beside this package.
package clientcmd
