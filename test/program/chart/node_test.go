//go:build long

package chart

import (
	"os"
	"strings"
	"sync"
	"testing"

	sh "pando/test/harness/containers"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Exit(sh.Run(m, need.Program("containerd", "ctr", "catatonit", "/usr/lib/cni/bridge", "openssl"),
		need.Program("age-keygen"), need.Rclone(),
		need.Kubernetes("helm", "kubectl", "coredns", "kubelet", "kube-apiserver", "kube-scheduler", "kube-controller-manager")))
}

var node struct {
	once sync.Once
	err  error
}

// useNode starts Kubernetes for the first test. The test works in a directory of its own, from which
// the chart has the same path as in the manual. All that it installs ends with it.
func useNode(t *testing.T) {
	t.Helper()
	for _, name := range []string{"KUBECONFIG", "KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME"} {
		t.Setenv(name, sh.Scratch()+"/"+strings.ToLower(name))
	}
	binary := server.Build(t)
	node.once.Do(func() {
		_, node.err = sh.Try("cd " + sh.Scratch() + `; "$OLDPWD"/test/program/chart/testdata/node.sh ` + binary)
	})
	if node.err != nil {
		t.Fatal(node.err, sh.Must(t, "tail "+sh.Scratch()+"/*.log"))
	}
	dir := t.TempDir()
	sh.Must(t, `ln -s "$PWD"/{docs,packaging} `+dir)
	t.Chdir(dir)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(sh.Try("kubectl get pods,pvc -o wide; kubectl events | tail -20; kubectl logs --prefix --tail 60 -l app.kubernetes.io/name"))
		}
		sh.Must(t, "helm uninstall pando etcd --ignore-not-found; kubectl delete --all statefulsets,pods,pvc,secrets")
	})
}

// importImage is containers.Import for the node.
func importImage(t *testing.T, image string, programs map[string]string, changes ...string) {
	t.Helper()
	sh.Import(t, image, programs, changes...)
	sh.Must(t, "podman save --quiet "+image+" | ctr --namespace k8s.io images import -")
}
