//go:build long

package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
)

// TestExternalCluster gives kubeadm a cluster of --init and --join, as the manual says.
func TestExternalCluster(t *testing.T) {
	members, n := managed.Start(t, 3), newNode(t, 1)
	_, section, _ := strings.Cut(string(must.Read(t, "../../../docs/reference/kubernetes.md")), "## An external cluster\n")
	found := regexp.MustCompile("(?s)\npando (cert .*?) --out (\\S+).*?```yaml\n(.*?)```").FindStringSubmatch(section)
	if found == nil {
		t.Fatal("docs/reference/kubernetes.md has no external cluster")
	}
	members[0].Pando(t, append(strings.Fields(found[1]), "--out", n.path(found[2]))...)
	external := found[3]
	for i, m := range members {
		external = strings.Replace(external, fmt.Sprintf("https://10.0.1.%d:2379", i+1), m.Endpoint, 1)
	}
	common, _, _ := strings.Cut(fmt.Sprintf(initConfig, n.name, n.address, version(t)), "etcd:\n")
	n.write(configFile, []byte(common+external))

	// The node has no kubelet, so the other checks fail. Each failure is then a warning with its name.
	preflight := n.kubeadm("init phase preflight --dry-run --v=1 --ignore-preflight-errors=all --config " + configFile)
	preflight.succeeds(t)
	if out := preflight.output.String(); !strings.Contains(out, "validating the external etcd version") || strings.Contains(out, "ExternalEtcd") {
		t.Fatalf("kubeadm does not accept the cluster:\n%s", out)
	}

	n.phases("init", "certs all", "kubeconfig admin", "kubeconfig super-admin", "control-plane apiserver")
	c := &controlPlane{t: t, api: n.startAPIServer()}
	c.objects()
	c.pages()
}
