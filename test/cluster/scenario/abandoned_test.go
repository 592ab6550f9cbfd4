//go:build long

package scenario

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/sick"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// A client gives up at a member that catches up, and continues at another member. Its first write must
// not undo its later writes. The writes of a patient client wait just as long, and are applied.
func TestAbandonedWriteIsDropped(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--request-timeout", "2m"}})
	behind := c.Members()[0]
	sick.Patient{Member: behind, T: t, Cluster: c}.FallBehind()
	behind.AwaitLog("serving client requests")
	abandonWrites(t, c, behind)
}

func TestAbandonedWriteIsDroppedAtACutOffMember(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--request-timeout", "2m"}})
	cutOff := c.Members()[0]
	c.Isolate(cutOff)
	server.AwaitAnswer(t, cutOff.Endpoint+"/v2/members/leader", http.StatusServiceUnavailable, "")
	abandonWrites(t, c, cutOff)
}

// abandonWrites sends writes to a member at which they wait until the cluster is healed.
func abandonWrites(t *testing.T, c *cluster.Cluster, behind *cluster.Member) {
	healthy := c.Without(behind)[0]
	send := func(conn net.Conn, request, body string) {
		_, err := fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", request, len(body), body)
		must.Succeed(t, err)
	}
	dial := func() *net.TCPConn {
		conn, err := behind.Dial(t.Context())
		must.Succeed(t, err)
		t.Cleanup(func() { conn.Close() })
		return conn.(*net.TCPConn)
	}
	abandoned := map[string]*net.TCPConn{}
	for request, body := range map[string]string{
		"PUT /v2/keys/k?value=old": "",
		"PUT /v2/raw/k":            strings.Repeat("old", 20_000), // net/http serves so long a body
		"POST /v2/txn":             `{"ops":[{"method":"PUT","key":"/k","value":"old"}]}`,
	} {
		abandoned[request] = dial()
		send(abandoned[request], request, body)
		must.Succeed(t, abandoned[request].CloseWrite())
	}
	patient := dial()
	send(patient, "PUT /v2/keys/first?value=1", "")
	timing.Hold(2 * et)
	send(patient, "PUT /v2/keys/second?value=2", "")
	healthy.MustPut("/k", "new")
	c.Heal()

	for request, conn := range abandoned {
		if text, _ := io.ReadAll(conn); len(text) > 0 {
			t.Errorf("%s has got a response: %.300s", request, text)
		}
	}
	responses := bufio.NewReader(patient)
	for range 2 {
		response, err := http.ReadResponse(responses, nil)
		if err != nil || response.StatusCode != http.StatusCreated {
			t.Fatalf("the patient client has got %v, %v", response, err)
		}
		response.Body.Close()
	}
	if a, err := healthy.Get("/k", "quorum", "true"); err != nil || healthy.Value("/k") != "new" {
		t.Errorf("the key is %v, %v", a, err)
	}
}
