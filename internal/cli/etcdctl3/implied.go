package etcdctl3

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"pando/internal/cli/session"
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
// v2's variables can name the server too.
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
	f := globalFlags()
	f.ParseErrorsAllowlist.UnknownFlagsHandling = pflag.IgnoreUnknownFlag
	_ = f.Parse(args) // etcd's client reports a wrong flag
	useTLSVariablesOfV2(f)
	dropLoginOfV2(f)
	return Main()
}

// useTLSVariablesOfV2 changes the environment. No implied command starts another program.
func useTLSVariablesOfV2(f *pflag.FlagSet) {
	has := func(flag string) bool { return f.Changed(flag) || variableOf(flag) != "" }
	endpoints, _ := f.GetStringSlice("endpoints")
	if len(endpoints) == 0 {
		endpoints = strings.Split(variableOf("endpoints"), ",")
	}
	if has("discovery-srv") {
		endpoints = []string{"https://"} // each SRV record has a scheme, so the files cannot turn TLS on
	}
	fallback := session.V2Spelling.Fallback(session.TLSCommand{
		Endpoints: endpoints,
		HasCA:     has("cacert") || has("insecure-skip-tls-verify"),
		HasPair:   has("cert") || has("key"),
	}, func(text string) { fmt.Fprintln(os.Stderr, "warning:", text) })
	if fallback.Roots != nil {
		// With --cacert, etcd's client would no longer trust the system's CAs.
		os.Setenv("GODEBUG", os.Getenv("GODEBUG")+",x509usefallbackroots=1")
		x509.SetFallbackRoots(fallback.Roots)
	}
	if fallback.CertFile != "" {
		os.Setenv("ETCDCTL_CERT", fallback.CertFile)
		os.Setenv("ETCDCTL_KEY", fallback.KeyFile)
	}
}

// dropLoginOfV2 removes the variables of v2's login, because etcd's client would warn of them and print the
// password. A command cannot use them: a login needs a quorum, and a snapshot has to work in an outage.
func dropLoginOfV2(f *pflag.FlagSet) {
	hasOwn := f.Changed("user") || variableOf("user") != ""
	if variableOf("username") != "" && !hasOwn {
		fmt.Fprintln(os.Stderr, "Note: this is a command of the v3 client, which logs in with ETCDCTL_USER, not with ETCDCTL_USERNAME.")
	}
	os.Unsetenv("ETCDCTL_USERNAME")
	os.Unsetenv("ETCDCTL_PASSWORD_FILE")
}
