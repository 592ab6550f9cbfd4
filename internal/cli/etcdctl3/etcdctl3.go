// Package etcdctl3 is what the program does by the name etcdctl with ETCDCTL_API=3.
//
// It runs etcd's own client, which takes over the process: its arguments, its signals and its exit.
// That client has lost two commands since etcd 3.5, `snapshot restore` and `snapshot status`. Scripts
// still use them, so snapshot.go has them.
package etcdctl3

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/olekukonko/tablewriter/pkg/twwidth"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/etcdctl/v3/ctlv3"
	"go.etcd.io/etcd/pkg/v3/cobrautl"

	"pando/internal/cli/session"
	"pando/internal/security/ca"
)

// The client's library for tables begins with a cache of 650 kB, which every server would keep. A
// command prints one table, and gains nothing from it.
func init() { twwidth.SetCacheCapacity(0) }

// Wanted reports whether ETCDCTL_API asks for the v3 client. A value that names neither API is an
// error: a command for one API would be carried out in the other.
func Wanted() (bool, error) {
	switch api := strings.TrimSpace(os.Getenv("ETCDCTL_API")); strings.TrimPrefix(api, "v") {
	case "", "2":
		return false, nil
	case "3":
		return true, nil
	default:
		return false, fmt.Errorf("unsupported API version %q: ETCDCTL_API is 2 or 3", api)
	}
}

// Main runs the command in os.Args. It returns the exit code, unless the client ends the process.
func Main() int {
	if run := findSnapshotCommand(os.Args[1:]); run != nil {
		err := run(os.Stdout, os.Stderr)
		if err == nil {
			return cobrautl.ExitSuccess
		}
		fmt.Fprintln(os.Stderr, "Error:", err)
		if errors.As(err, new(usageError)) {
			return cobrautl.ExitBadArgs
		}
		return cobrautl.ExitError
	}
	// The client warns of each ETCDCTL_ variable that stands for none of its flags. This one cannot be
	// removed from the environment: `lock` and `watch` may run a script that calls etcdctl again.
	pflag.String("api", "3", "the version of the API, from ETCDCTL_API")
	pflag.Lookup("api").Hidden = true
	for _, name := range []string{"ca-file", "cert-file", "key-file"} { // `pando env` sets them for the v2 client
		if variableOf(name) != "" {
			pflag.String(name, "", "not used with the v3 API")
			pflag.Lookup(name).Hidden = true
		}
	}
	restoreVersion()
	os.Args = slices.Insert(os.Args, 1, localFlags(os.Args[1:])...)
	ctlv3.MustStart()
	return cobrautl.ExitSuccess
}

// variableOf returns the value of the variable that stands for a flag.
func variableOf(flag string) string {
	return os.Getenv("ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")))
}

// localFlags lead to the member on this machine, if the command names no server. Variables would also
// reach the programs that `lock` and `watch` run, which may talk to other servers.
func localFlags(args []string) []string {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	shortDiscovery := regexp.MustCompile(`^-[^-w]*d`) // what follows -w is its value
	m, _ := session.FindLocal(func(flag string) bool {
		return slices.ContainsFunc(args, func(arg string) bool {
			name, _, _ := strings.Cut(arg, "=")
			return name == "--"+flag || flag == "discovery-srv" && shortDiscovery.MatchString(name)
		})
	})
	if m == nil {
		return nil
	}
	return []string{
		"--endpoints=" + m.Endpoint, "--cacert=" + m.Dir.CertFile(ca.CAPair),
		"--cert=" + m.Dir.CertFile(ca.RootPair), "--key=" + m.Dir.KeyFile(ca.RootPair),
	}
}

// restoreVersion makes `etcdctl version` print that of the client. Package raft/transport has set
// the variable to what the server announces to its peers.
func restoreVersion() {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return
	}
	for _, module := range info.Deps {
		if module.Path == "go.etcd.io/etcd/etcdctl/v3" {
			version.Version = strings.TrimPrefix(module.Version, "v")
		}
	}
}
