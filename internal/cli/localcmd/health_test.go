//go:build long

package localcmd

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A container's health check gets the server's variables, but not its flags.
func TestHealthTakesTheFlagsOfProcess1(t *testing.T) {
	need.Test(t, need.Root(), need.Program("unshare", "nsenter"))
	ca := certs.NewAuthority(t, "ca")
	flags := ca.Sign(t, certs.Leaf{}).Flags("--client-cert-auth", "--trusted-ca-file", ca.File)
	for _, words := range [][]string{nil, {"etcd"}, {"pando", "serve"}} {
		t.Run(fmt.Sprint(words), func(t *testing.T) {
			health := startAsProcess1(t, slices.Concat(words, flags))
			must.Output(t, health())

			if out, _ := health("--misspelled").CombinedOutput(); !strings.Contains(string(out), "misspelled") {
				t.Errorf("the command has ignored its own flag: %s", out)
			}
		})
	}
}

// startAsProcess1 starts a server in its own namespace of processes. The result prepares `pando health` there.
func startAsProcess1(t *testing.T, args []string) func(flags ...string) *exec.Cmd {
	pando, url := server.Build(t), "https://"+server.FreeAddr(t)
	first := exec.Command("unshare", append([]string{"--pid", "--kill-child", "--mount-proc", pando}, args...)...)
	first.Env = append(first.Environ(),
		"ETCD_DATA_DIR="+t.TempDir(), "ETCD_LISTEN_PEER_URLS=http://"+server.FreeAddr(t),
		"ETCD_LISTEN_CLIENT_URLS="+url, "ETCD_ADVERTISE_CLIENT_URLS="+url,
	)
	s := server.LaunchCommand(t, "process 1", first)
	s.AwaitLog(t, "ready to serve client requests")
	ns := fmt.Sprintf("/proc/%d/ns/", s.PID())
	return func(flags ...string) *exec.Cmd {
		check := exec.Command("nsenter", "--pid="+ns+"pid_for_children", "--mount="+ns+"mnt", pando, "health")
		check.Args, check.Env = append(check.Args, flags...), first.Env
		return check
	}
}
