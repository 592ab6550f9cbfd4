//go:build long

package kubernetes

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

const installer = "../../harness/install/kubernetes.sh"

func TestMain(m *testing.M) {
	if dir, err := exec.Command(installer, "--where").Output(); err == nil {
		os.Setenv("PATH", os.Getenv("PATH")+":"+strings.TrimSpace(string(dir)))
	}
	if need.Program("kube-apiserver", "kubeadm") != "" {
		const lack = "needs kube-apiserver and kubeadm in PATH " +
			"(conda-forge's kubernetes-server; make test-all installs it if there is micromamba)"
		if need.Program("micromamba") != "" {
			os.Exit(need.Excuse(lack))
		}
		os.Exit(need.LeaveOut(lack))
	}
	if lack := need.Program("ip"); lack != "" {
		os.Exit(need.LeaveOut(lack))
	}
	os.Exit(netns.Run(m))
}

// patience ends a test that hangs. An API server needs minutes to start on a busy machine.
const patience = 5 * time.Minute

func await(t *testing.T, what string, try func() error) {
	t.Helper()
	server.Await(t, what, patience, try)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
