package etcdctl3

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// Implied reports whether a command line is for the v3 client although ETCDCTL_API is not set. That
// holds for maintenance commands that the v2 client refuses. Commands on keys, leases and users do
// not count, because a script would then put a key through v3, and get it through v2.
func Implied(args []string) bool {
	if os.Getenv("ETCDCTL_API") != "" {
		return false
	}
	f := globalFlags()
	f.SetInterspersed(false)
	err := f.Parse(args)
	if err != nil || slices.Contains(args, "-discovery-srv") { // pflag reads that flag of v2 as -d
		return false
	}
	switch f.Arg(0) {
	case "endpoint", "snapshot", "alarm", "defrag", "compaction", "compact", "move-leader":
		return true
	case "member":
		f.SetInterspersed(true)
		f.String("peer-urls", "", "")
		f.Bool("learner", false, "")
		err = f.Parse(args)
		return err == nil && (f.Arg(1) == "promote" || f.Changed("peer-urls") || f.Changed("write-out"))
	}
	return false
}

// MainImplied is Main for a command line that is Implied. The same script may run v2 commands, so
// v2's variables can name the server too. The script's author may also expect v2 keys in a snapshot.
func MainImplied() int {
	args := os.Args[1:]
	namesServer := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--endpoints") })
	var endpoints string
	for _, spelling := range []string{"ENDPOINTS", "ENDPOINT", "PEERS"} {
		endpoints = cmp.Or(endpoints, os.Getenv("PANDO_"+spelling), os.Getenv("ETCDCTL_"+spelling))
	}
	if endpoints != "" && !namesServer {
		os.Setenv("ETCDCTL_ENDPOINTS", strings.ReplaceAll(endpoints, ";", ","))
	}
	if slices.Contains(args, "snapshot") && slices.Contains(args, "save") {
		fmt.Fprintln(os.Stderr, "Note: a snapshot has no v2 keys. `pando backup` saves the keys of both APIs.")
	}
	return Main()
}
