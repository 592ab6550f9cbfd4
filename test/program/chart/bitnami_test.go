//go:build long

package chart

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	sh "pando/test/harness/containers"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// installBitnami installs the stand-in for Bitnami's chart, with passwords and the key "old", and takes
// the manual's first step. It returns a function that fits a block of the manual to this node.
func installBitnami(t *testing.T, replicas int) (step func(name string) string) {
	need.Test(t, need.Program("etcd", "etcdctl"))
	standIn, err := filepath.Abs("test/program/chart/testdata/bitnami")
	must.Succeed(t, err)
	useNode(t)
	importImage(t, "localhost/etcd:test", map[string]string{"etcd": "etcd", "etcdctl": "etcdctl", "cat": "cat"})
	sh.Must(t, fmt.Sprint("helm install etcd --wait ", standIn, " --set replicaCount=", replicas))
	for _, command := range []string{"put old of-etcd", "user add root:secret", "auth enable"} {
		sh.Must(t, etcdctl("etcd-0")+command)
	}
	t.Setenv("password", sh.Must(t, "{ "+manual.Block(t, "bitnami-save")+"} >&2 && echo $password", "secret"))
	fit := strings.NewReplacer("registry.example/pando", sh.Image, "OLD-CHART", standIn)
	return func(name string) string { return fit.Replace(manual.Block(t, name)) }
}

func etcdctl(pod string) string { return "kubectl exec " + pod + " -- etcdctl " }

const asRoot = "--user root:secret "

// servesOnlyRoot checks that a client finds the values with root's password, and nothing without it.
func servesOnlyRoot(t *testing.T, client string, values ...string) {
	t.Helper()
	sh.Await(t, client+asRoot+"get --prefix ''", values...)
	sh.Await(t, "! "+client+"get old 2>&1", "user name is empty")
}

func TestOneReplicaLeavesBitnami(t *testing.T) {
	step := installBitnami(t, 1)
	const v2Key = "curl -fsS http://$(kubectl get pod etcd-0 -o 'jsonpath={.status.podIP}'):2379/v2/keys/a"
	sh.Must(t, v2Key+" -XPUT -d value=of-v2")

	const onlyTheName = "helm install" + chart + "--set replicas=1,fullnameOverride=etcd"
	sh.Fails(t, onlyTheName, "is not this chart's")
	sh.Must(t, "kubectl delete statefulset etcd --cascade=foreground; helm uninstall etcd")
	sh.Must(t, onlyTheName)
	sh.Await(t, "kubectl logs etcd-0", "would start empty", "dataDir=/data/data")
	sh.Must(t, step("bitnami-one-back"))

	sh.Must(t, step("bitnami-one"))
	servesOnlyRoot(t, etcdctl("etcd-0"), "of-etcd")
	sh.Must(t, v2Key, "of-v2")
	sh.Await(t, "kubectl get endpointslices -l kubernetes.io/service-name=etcd -o 'jsonpath={..ready}'", "true")
	const pando = "kubectl exec etcd-0 -- pando --username root:secret "
	status := sh.Await(t, pando+"status || true", "member update")
	sh.Await(t, pando+regexp.MustCompile(`member update \S+ \S+:2380`).FindString(status))
	sh.Await(t, etcdctl("etcd-0")+asRoot+"put new of-pando")

	sh.Must(t, step("bitnami-one-back"))
	servesOnlyRoot(t, etcdctl("etcd-0"), "of-etcd", "of-pando")
	sh.Must(t, v2Key, "of-v2")
}

func TestThreeReplicasLeaveBitnami(t *testing.T) {
	step := installBitnami(t, 3)
	sh.Must(t, step("bitnami-three"))
	both := sh.Await(t, step("bitnami-compare"))
	hashes := regexp.MustCompile(`2379, \d+`).FindAllString(both, -1)
	if len(hashes) != 2 || hashes[0] != hashes[1] {
		t.Errorf("the hashes differ:\n%s", both)
	}
	sh.Await(t, etcdctl("pando-1")+asRoot+"put new of-pando")
	for pod := range 3 {
		servesOnlyRoot(t, etcdctl(fmt.Sprint("pando-", pod)), "of-etcd", "of-pando")
	}

	// The stand-in has no startFromSnapshot, so an etcd on the node restores the file.
	server.LaunchCommand(t, "port-forward", exec.Command("kubectl", "port-forward", "pando-0", "23790:2379")).AwaitLog(t, "Forwarding")
	sh.Await(t, step("bitnami-three-back"))
	sh.Must(t, "etcdctl snapshot restore back.snap")
	url := "http://" + server.FreeAddr(t)
	server.LaunchCommand(t, "etcd", exec.Command("etcd", "--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", "http://"+server.FreeAddr(t)))
	servesOnlyRoot(t, "etcdctl --endpoints "+url+" ", "of-etcd", "of-pando")
}
