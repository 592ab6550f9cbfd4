//go:build long

package kubernetes

import (
	"os"
	"testing"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	if lack := need.Kubernetes("kube-apiserver", "kubeadm"); lack != "" {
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
