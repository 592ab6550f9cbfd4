//go:build long

package dns

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// Two clusters share a domain. Each client reaches the cluster that its variables name.
func TestClientsObeyTheVariablesOfDiscovery(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "server", Hosts: []string{"127.0.0.1", "node.pando.test", "example.test"}})
	records := map[string][]string{"A node.pando.test.": {"127.0.0.1"}}
	for service, o := range map[string]server.Options{
		"etcd-client":           {Name: "unnamed"},
		"etcd-client-blue":      {Name: "blue"},
		"etcd-client-ssl-green": {Name: "green", TLS: ca.Client(), Args: pair.Flags()},
	} {
		o.Client = server.FreeAddr(t)
		server.Start(t, o)
		records["SRV _"+service+"._tcp.example.test."] = []string{srv("node.pando.test.", o.Client)}
	}
	serve(t, records)
	const blue, green = "ETCDCTL_DISCOVERY_SRV_NAME=blue", "ETCDCTL_DISCOVERY_SRV_NAME=green"
	for _, c := range []struct {
		variables     []string
		command, want string
	}{
		{nil, "etcdctl member list", "name=unnamed"},
		{[]string{blue}, "etcdctl member list", "name=blue"},
		{[]string{blue}, "etcdctl member list -w simple", ", blue,"},
		{[]string{blue}, "pando member list --insecure-discovery", "blue"},
		{[]string{blue}, "pando set --v3 --insecure-discovery key written", "written"},
		{[]string{blue, "ETCDCTL_API=3"}, "etcdctl get key", "written"},
		{[]string{green, "ETCDCTL_CA_FILE=" + ca.File}, "pando member list", "green"},
		{[]string{green, "ETCDCTL_CA_FILE=" + ca.File}, "etcdctl member list -w simple", ", green,"},
		{[]string{"ETCDCTL_DISCOVERY_SRV_NAME=red"}, "etcdctl member list", "dns lookup errors"},
		{[]string{blue, "ETCDCTL_INSECURE_DISCOVERY=true"}, "pando member list", "blue"},
		{[]string{"ETCDCTL_INSECURE_DISCOVERY=yes"}, "pando member list", "unnamed"},
		{[]string{"ETCDCTL_INSECURE_DISCOVERY=false"}, "pando member list", "dns lookup errors"},
		{[]string{"ETCDCTL_INSECURE_DISCOVERY=true"}, "pando member list --insecure-discovery=false", "dns lookup errors"},
	} {
		cmd := exec.Command(server.Build(t))
		cmd.Args = strings.Fields(c.command)
		cmd.Env = slices.Concat(os.Environ(), server.PatientClient, server.PatientEtcdctl, c.variables,
			[]string{"ETCDCTL_DISCOVERY_SRV=example.test"})
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) {
			t.Errorf("%s %s: %v, without %q:\n%s", c.variables, c.command, err, c.want, out)
		}
	}
}
