package localcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/security/ca"
)

// This file has `pando env`, and what the client's variables mean to the other commands.

// EnvHelp explains `pando env`.
const EnvHelp = `With these variables, pando and etcdctl talk to the member on this machine as
root. The member has to be one that was started with --init or --join. Pando's
own clients usually find it without them. Variables that would select another
cluster or user are emptied.`

// overridingVariables would send a client to another cluster in spite of ETCDCTL_ENDPOINTS, or log it
// in as another user than root.
var overridingVariables = []string{
	"PANDO_ENDPOINTS", "PANDO_ENDPOINT", "ETCDCTL_DISCOVERY_SRV",
	"PANDO_USERNAME", "ETCDCTL_USERNAME", "ETCDCTL_USER", "ETCDCTL_PASSWORD",
}

// Env is `pando env`.
func Env(f *flags.Set) session.Action {
	where := DefineMemberFlags(f)
	return func(_ context.Context, s *session.Session, _ []string) error {
		m, err := where.find(s)
		if err != nil {
			return err
		}
		issuer, certificate, key := m.Dir.CertFile(ca.CAPair), m.Dir.CertFile(ca.RootPair), m.Dir.KeyFile(ca.RootPair)
		if _, err := os.Stat(key); err != nil {
			return err
		}
		variables := console.Object{}
		var lines []string
		for _, v := range [][2]string{
			{"ENDPOINTS", m.Endpoint},
			{"CA_FILE", issuer}, {"CERT_FILE", certificate}, {"KEY_FILE", key}, // ours, and etcd's v2 client
			{"CACERT", issuer}, {"CERT", certificate}, {"KEY", key}, // etcd's v3 client
		} {
			variables["ETCDCTL_"+v[0]] = v[1]
			lines = append(lines, "export ETCDCTL_"+v[0]+"="+console.Quote(v[1]))
		}
		for _, name := range overridingVariables {
			if os.Getenv(name) != "" {
				variables[name] = "" // clients ignore an empty variable
				lines = append(lines, "export "+name+"=")
			}
		}
		return s.ShowLine(variables, strings.Join(lines, "\n"))
	}
}

// noteIgnoredEndpoints says if a variable of the client names none of the addresses that a command
// uses.
func noteIgnoredEndpoints(s *session.Session, addresses ...string) {
	const note = "note: this command goes to the server on this machine, and ignores "
	switch name := variableForOtherServer(addresses...); name {
	case "":
	case "ETCDCTL_DISCOVERY_SRV":
		fmt.Fprintf(s.Err, note+"%s. To reach other servers, give --endpoints\n", name)
	default:
		fmt.Fprintf(s.Err, note+"%s. To use it, add --endpoints \"$%[1]s\"\n", name)
	}
}

// variableForOtherServer returns a variable of the client that names none of the addresses, or "".
func variableForOtherServer(addresses ...string) string {
	bare := strings.NewReplacer("http://", "", "https://", "", "/", "",
		"localhost:", "127.0.0.1:", "0.0.0.0:", "127.0.0.1:").Replace
	for _, name := range []string{
		"PANDO_ENDPOINTS", "PANDO_ENDPOINT", "ETCDCTL_ENDPOINTS", "ETCDCTL_ENDPOINT", "ETCDCTL_PEERS",
		"ETCDCTL_DISCOVERY_SRV",
	} {
		named := strings.FieldsFunc(bare(os.Getenv(name)), func(c rune) bool { return strings.ContainsRune(",; ", c) })
		isNamed := func(address string) bool { return slices.Contains(named, bare(address)) }
		if len(named) > 0 && !slices.ContainsFunc(addresses, isNamed) {
			return name
		}
	}
	return ""
}

// dirOfRootEnv returns the data directory that `pando env` has set the environment for, or "".
func dirOfRootEnv() string {
	dir, found := strings.CutSuffix(os.Getenv("ETCDCTL_CERT_FILE"), enroll.DirOf("/").CertFile(ca.RootPair))
	if !found {
		return ""
	}
	return cmp.Or(dir, "/")
}
