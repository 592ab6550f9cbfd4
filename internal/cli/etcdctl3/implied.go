package etcdctl3

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/pkg/v3/cobrautl"

	"pando/internal/cli/tlsvars"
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
// v2's variables can name the server and the user too. The script's author may also expect v2 keys
// in a snapshot.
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
	f.ParseErrorsAllowlist.UnknownFlags = true
	_ = f.Parse(args) // etcd's client reports a wrong flag
	useTLSVariablesOfV2(f)
	if err := useLoginOfV2(f); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return cobrautl.ExitError
	}
	if slices.Contains(args, "snapshot") && slices.Contains(args, "save") {
		fmt.Fprintln(os.Stderr, "Note: a snapshot has no v2 keys. `pando backup` saves the keys of both APIs.")
	}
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
	fallback := tlsvars.V2.Fallback(tlsvars.Command{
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

// useLoginOfV2 changes the environment too. A login of the v3 client outranks v2's login.
func useLoginOfV2(f *pflag.FlagSet) error {
	login := cmp.Or(os.Getenv("PANDO_USERNAME"), variableOf("username"))
	file := cmp.Or(os.Getenv("PANDO_PASSWORD_FILE"), variableOf("password-file"))
	// etcd's client would warn of these variables, and print the password.
	os.Unsetenv("ETCDCTL_USERNAME")
	os.Unsetenv("ETCDCTL_PASSWORD_FILE")
	hasOwn := f.Changed("user") || variableOf("user") != ""
	switch command := f.Arg(0) + " " + f.Arg(1); {
	case login == "" || hasOwn:
		return nil
	case command == "endpoint status" || command == "member list":
		return nil // these commands have to work in an outage, and a login needs a quorum
	case file != "":
		password, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		name, _, _ := strings.Cut(login, ":")
		login = name + ":" + strings.TrimRight(string(password), "\r\n")
	}
	return os.Setenv("ETCDCTL_USER", login)
}
