package etcdctl3

import (
	"os"
	"slices"
)

// Implied reports whether a command line is for the v3 client although ETCDCTL_API is not set. Such a
// line maintains the cluster in words that the v2 client refuses. Commands on keys, leases and users
// do not count, because a script would then put a key through v3, and get it through v2.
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
