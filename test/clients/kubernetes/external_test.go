//go:build long

package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/must"
)

// TestExternalCluster gives kubeadm a cluster of --init and --join, as the manual says.
func TestExternalCluster(t *testing.T) {
	members, n := managed.Start(t, 3), newNode(t, 1)
	command := strings.Replace(manual.Block(t, "kubeadm-certificate"), " /", " "+n.root+"/", 1)
	members[0].Pando(t, strings.Fields(command)[1:]...)
	external := manual.Block(t, "kubeadm-external")
	for i, m := range members {
		external = strings.Replace(external, fmt.Sprintf("https://10.0.1.%d:2379", i+1), m.Endpoint, 1)
	}
	common, _, _ := strings.Cut(fmt.Sprintf(initConfig, n.name, n.address, version(t)), "etcd:\n")
	n.write(configFile, []byte(common+external))

	// The node has no kubelet, so the other checks fail. Each failure is then a warning with its name.
	preflight := n.kubeadm("init phase preflight --dry-run --v=1 --ignore-preflight-errors=all --config " + configFile)
	must.Succeed(t, preflight.Wait(patience))
	if out := preflight.Log(); !strings.Contains(out, "validating the external etcd version") || strings.Contains(out, "ExternalEtcd") {
		t.Fatalf("kubeadm does not accept the cluster:\n%s", out)
	}

	n.phases("init", "certs all", "kubeconfig admin", "kubeconfig super-admin", "control-plane apiserver")
	c := &controlPlane{t: t, api: n.startAPIServer()}
	c.objects()
	c.pages()
}
