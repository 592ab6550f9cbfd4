package config

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"pando/internal/network/etcdversion"
)

// Version is Pando's own. The Makefile reads it from this line for the packages.
const Version = "1.16.0"

// EtcdVersion is the etcd that Pando stands in for.
const EtcdVersion = etcdversion.Server

// commit is set by the Makefile when it links.
var commit = ""

// Commit is the commit that the program was built from, with "-dirty" behind it if files had been changed; "" if it is not known.
func Commit() string {
	if info, ok := debug.ReadBuildInfo(); ok && commit == "" { // as `go install` leaves it
		settings := map[string]string{}
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
		if settings["vcs.modified"] == "true" {
			return settings["vcs.revision"] + "-dirty"
		}
		return settings["vcs.revision"]
	}
	return commit
}

// versionText is what --version prints: etcd's four lines, because scripts cut the version out of
// the first one, then Pando's own version.
func versionText() string {
	sha := "Not provided"
	if hash, dirty, _ := strings.Cut(Commit(), "-"); len(hash) >= 7 {
		sha = strings.TrimSuffix(hash[:7]+"-"+dirty, "-")
	}
	return fmt.Sprintf("etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\nPando Version: %s\n",
		EtcdVersion, sha, runtime.Version(), runtime.GOOS, runtime.GOARCH, Version)
}
