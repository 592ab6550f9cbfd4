package keycmd_test

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pando/test/harness/clitest"
	"pando/test/harness/managed"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestGetWaitOnASecureMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := managed.Start(t, 1)[0]
	ca := filepath.Join(m.CertificateDir(), "ca.crt")
	clitest.Says(t, 2, clitest.At(m.Endpoint, "get --wait /x --ca-file "+ca), "--cert-file")

	cmd := exec.Command(server.Build(t), clitest.At(m.Endpoint, "get --wait /x")...)
	cmd.Env = []string{"PANDO_CA_FILE=" + ca}
	server.LaunchCommand(t, "get", cmd).AwaitLog(t, "PANDO_CA_FILE is a setting of the server")
}

func TestGetWaitOnAServerThatCannotWait(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	var asked atomic.Bool
	old := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		raw := strings.HasPrefix(r.URL.Path, "/v2/raw")
		if raw {
			asked.Store(true)
			http.NotFound(w, r)
		}
		return raw
	})
	get := clitest.Launch(t, clitest.At(old, "get --wait /x")...)
	server.Until(t, "the command tries to wait", asked.Load)
	clitest.Run(t, s, "set /x arrived")
	get.AwaitLog(t, "arrived")

	limit := 100 * time.Millisecond
	server.Until(t, "a timeout names the missing key", func() bool {
		limit *= 2 // until the server answers in time
		_, said, _ := clitest.Try(t, s.Endpoint, "get --wait /none --total-timeout "+limit.String())
		return strings.Contains(said, "/none: the key does not exist") && !strings.Contains(said, "cluster-health")
	})
}
