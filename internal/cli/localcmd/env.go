package localcmd

import (
	"context"
	"os"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/security/ca"
)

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
