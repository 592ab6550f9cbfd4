package session

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"pando/config"
	durations "pando/config/duration"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
)

// globals are the values of the global flags that only this package reads.
type globals struct {
	endpoints, endpoint, peers string
	discoverySRV               string
	insecureDiscovery          bool
	debug                      bool
	certFile, keyFile, caFile  string
	username, passwordFile     string
	totalTimeout               time.Duration
}

const (
	defaultTimeout      = 2 * time.Second
	defaultTotalTimeout = 5 * time.Second
)

// GlobalFlags returns the flags that every command takes, for a caller that needs no values.
func GlobalFlags() *flags.Set { return New(&console.Console{}, nil).DefineFlags() }

// DefineFlags returns the flags that may stand before a command as well as after it. Their values
// are stored in the session, and are reset to their defaults.
func (s *Session) DefineFlags() *flags.Set {
	f := flags.New("")
	f.StringVar(&s.endpoints, "endpoints", "", "`URLs` of members, separated by commas. Older names: --endpoint, --peers, -C. Default: this machine.")
	f.StringVar(&s.endpoint, "endpoint", "", "")
	f.StringVar(&s.peers, "peers", "", "")
	f.Alias("peers", "C")
	f.StringVar(&s.discoverySRV, "discovery-srv", "", "DNS `domain` whose SRV records name the members.")
	f.Alias("discovery-srv", "D")
	f.BoolVar(&s.insecureDiscovery, "insecure-discovery", false, "Also use SRV records of members without TLS.")
	f.StringVar((*string)(&s.Format), "output", "simple", "`Format`: simple, extended or json.")
	f.Alias("output", "o")
	f.BoolVar(&s.V3, "v3", false, "Work on the keys, users and roles of the v3 API, not those of v2.")
	f.BoolVar(&s.NoSync, "no-sync", false, "Ask only the given endpoints, even if they fail and other members run.")
	f.BoolVar(&s.debug, "debug", false, "Show each request as a curl command.")
	f.StringVar(&s.certFile, "cert-file", "", "PEM `file`: the certificate to show.")
	f.Alias("cert-file", "cert")
	f.StringVar(&s.keyFile, "key-file", "", "PEM `file`: its key.")
	f.Alias("key-file", "key")
	f.StringVar(&s.caFile, "ca-file", "", "PEM `file`: the CAs that members are checked against.")
	f.Alias("ca-file", "cacert")
	f.StringVar(&s.username, "username", "", "`NAME:PASSWORD`, or NAME to be asked for the password.")
	f.Alias("username", "u")
	f.StringVar(&s.passwordFile, "password-file", "", "`File` with the password: other users can see a command's arguments.")
	durations.Var(f.FlagSet, &s.Timeout, "timeout", defaultTimeout, "`Duration` that a member may take to begin its answer.")
	durations.Var(f.FlagSet, &s.totalTimeout, "total-timeout", defaultTotalTimeout,
		"`Duration` that the command may take. Long-running commands have no limit unless it is given.")
	f.BoolVar(&s.Help, "help", false, "Explain the command.")
	f.Alias("help", "h")
	f.BoolVar(&s.Version, "version", false, "Print the version.")
	f.Alias("version", "v")
	return f
}

// TimeoutsFromEnv replaces the defaults of both timeouts by those of the environment.
func (s *Session) TimeoutsFromEnv(global *flags.Set) error {
	for name, variable := range map[string]string{"timeout": "PANDO_TIMEOUT", "total-timeout": "PANDO_TOTAL_TIMEOUT"} {
		if text := os.Getenv(variable); text != "" && global.Lookup(name).Value.Set(text) != nil {
			return fmt.Errorf("%s=%s is not a time such as 30s", variable, text)
		}
	}
	return nil
}

// Variable reads PANDO_NAME, unless that is the server's, or ETCDCTL_NAME.
func (s *Session) Variable(name string) string {
	own := ""
	if slices.Contains(config.ClientVariables, name) {
		own = os.Getenv("PANDO_" + name)
	}
	return cmp.Or(own, os.Getenv("ETCDCTL_"+name))
}

// NamesEndpoints reports whether a flag lists the endpoints.
func (s *Session) NamesEndpoints() bool { return s.endpoints+s.endpoint+s.peers != "" }

// CheckFlags refuses a global flag that needs another setting, which a variable may give too.
func (s *Session) CheckFlags() error {
	if s.insecureDiscovery && !s.chooseCluster().isDomain {
		return errors.New("--insecure-discovery has no effect without --discovery-srv")
	}
	return s.checkLogin()
}

// HasClientFlags reports whether the line has a flag other than --output. It is for a command without
// flags of its own.
func (s *Session) HasClientFlags() bool {
	for name := range s.Given {
		if name != "output" && name != "o" {
			return true
		}
	}
	return false
}

// NoteFlag records that a flag was given.
func (s *Session) NoteFlag(fl *flag.Flag) { s.Given[fl.Name] = true }
