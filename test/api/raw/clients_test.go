//go:build long

package raw

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestBusyBoxReadsAndWaits(t *testing.T) {
	need.Test(t, need.Program("busybox"))
	t.Parallel()
	w := start(t)
	url := w.endpoint + "/v2/raw/k"
	waiting := server.LaunchCommand(t, "wget", exec.Command("busybox", "wget", "-qO-", url+"?wait=true"))
	w.awaitWatchers(1)
	w.want(201, "PUT /v2/raw/k there")
	waiting.Exits(t, 0, "there")

	long := strings.Repeat("\x00\xff\r\n", 2000)
	w.want(200, "PUT /v2/raw/k "+long)
	if got := must.Output(t, exec.Command("busybox", "wget", "-qO-", url)); got != long {
		t.Errorf("it read %d of %d bytes", len(got), len(long))
	}
}

func TestWaitOfPackageClient(t *testing.T) {
	t.Parallel()
	w := start(t)
	c, err := client.New(client.Config{Endpoints: []string{w.endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	tag := w.want(201, "PUT /v2/raw/a%20b/k \xff").tag()
	first, err := c.Wait(t.Context(), "a b//k", client.WaitOptions{Quorum: true})
	must.Succeed(t, err)
	if n := first.Node; n.Key != "/a b/k" || n.Value != "\xff" || strconv.Quote(strconv.FormatUint(n.ModifiedIndex, 10)) != tag {
		t.Errorf("%+v, want the tag %s", n, tag)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := c.Wait(server.Context(t), "/a b/k", client.WaitOptions{Known: first.Node.ModifiedIndex})
		ended <- err
	}()
	w.awaitWatchers(1)
	w.want(200, "DELETE /v2/keys/a%20b/k")
	if err := <-ended; !client.IsCode(err, client.CodeKeyNotFound) {
		t.Error(err)
	}
}

func getWait(t *testing.T, endpoints string, args ...string) *server.Server {
	args = append([]string{"--no-sync", "--endpoints", endpoints, "get", "--wait"}, args...)
	cmd := exec.Command(server.Build(t), args...)
	cmd.Env = server.PatientClient
	return server.LaunchCommand(t, "pando get --wait", cmd)
}

func TestGetWait(t *testing.T) {
	t.Parallel()
	w := start(t)
	plain, inJSON := getWait(t, w.endpoint, "/d/k"), getWait(t, w.endpoint, "-o", "json", "/d/k")
	w.awaitWatchers(2)
	must.Succeed(t, w.member.Stop())
	plain.AwaitLog(t, "trying again")
	early := getWait(t, w.endpoint, "--no-sync=false", "/d/k") // it cannot ask for the members
	early.AwaitLog(t, "trying again")
	server.Start(t, server.Options{Dir: w.member.Dir, Client: strings.TrimPrefix(w.endpoint, "http://")})
	w.want(201, "PUT /v2/raw/d/k?ttl=3600 there")
	plain.Exits(t, 0, "there\n")
	early.Exits(t, 0, "there\n")
	inJSON.Exits(t, 0, `"value":"there"`, `"expiration"`)

	getWait(t, w.endpoint, "--total-timeout", "100ms", "/none").Exits(t, 4, "--total-timeout")
	getWait(t, w.endpoint, "/d").Exits(t, 1, "is a directory")
	for _, flag := range []string{"-r", "--v3", "--at=4"} {
		getWait(t, w.endpoint, flag, "/d/k").Exits(t, 1, "--wait")
	}
}
