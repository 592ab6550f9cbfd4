// Package cli is the command line: it decides what the words after `pando` mean, and runs that.
//
// A line is for the server, for etcd's v3 client, or for a command in the table of package clientcmd.
// Flags without a command are the server's, as in etcd.
package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/term"

	"pando/internal/cli/clientcmd"
	"pando/internal/cli/etcdctl3"
)

// Main runs what a command line asks for, which begins with the program's name, and returns the exit code.
func Main(argv []string) int {
	name, args := argv[0], argv[1:]
	if clientcmd.CalledEtcdctl(name) {
		return etcdctl(name, args)
	}
	if len(args) > 0 && isProgram(args[0]) {
		os.Args = args // the v3 client reads its command line there
		return Main(args)
	}
	asEtcd := strings.HasPrefix(filepath.Base(name), "etcd")
	// To etcd, -v is a flag of the server without an effect, which a service may still have.
	if slices.Equal(args, []string{"-v"}) && term.IsTerminal(int(os.Stdout.Fd())) && !asEtcd {
		args = []string{"version"}
	}
	if flags, ok := clientcmd.ServerFlags(args, asEtcd); ok {
		return serve(flags, asEtcd)
	}
	return clientcmd.Main(name, args)
}

// isProgram reports whether a word names a program of the container image. etcd's image has no entry
// point, so a command that was written for that image begins with such a word.
func isProgram(word string) bool {
	return slices.Contains([]string{"etcd", "etcdctl", "pando"}, strings.TrimPrefix(word, "/usr/local/bin/"))
}

// etcdctl runs the client of the API that ETCDCTL_API or the command names, and by default the v2 client.
func etcdctl(name string, args []string) int {
	switch v3, err := etcdctl3.Wanted(); {
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		return 1
	case v3:
		return etcdctl3.Main()
	case etcdctl3.Implied(args):
		return etcdctl3.MainImplied()
	}
	return clientcmd.Main(name, args)
}
