package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func TestAdvertisedSocketIsNoEndpoint(t *testing.T) {
	t.Parallel()
	address := server.FreeAddr(t)
	m := server.Start(t, server.Options{Client: address, Args: []string{"--advertise-client-urls", "http://" + address + ",unix://pando.sock"}})
	o := server.Proxy("default=" + m.Peer)
	o.Client = server.FreeAddr(t)
	p := server.Launch(t, o)
	server.AwaitAnswer(t, p.Endpoint+"/v2/config/local/proxy", http.StatusOK, m.Endpoint)
	if list := server.Get(t, p.Endpoint+"/v2/config/local/proxy"); strings.Contains(list, "unix") {
		t.Fatalf("the proxy uses %s", list)
	}
	server.Put(t, p.Endpoint, "/a", "1")
}

// The proxy stops while the watches wait for its question to a frozen member.
func TestStopCallsNoWatchInvalid(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c, p := start(t, 1)
	c.Members()[0].Pause()
	timing.Hold(time.Second) // the last answer has to expire
	want := map[string]string{
		"GET /v2/raw/a?wait=true": "HTTP/1.1 503", "GET /v2/keys/a?wait=true": "", "GET /v2/keys/a?wait=true&stream=true": "", "POST /v3/watch": "",
	}
	requests := func() (n float64) {
		page := server.Get(t, p.Endpoint+"/metrics")
		for _, method := range []string{"GET", "POST"} {
			more, _ := server.ParseMetric(page, `etcd_proxy_requests_total{method="`+method+`"}`) // 0 before the first request
			n += more
		}
		return n
	}
	before, responses := requests(), map[string]io.Reader{}
	for line := range want {
		conn := server.Dial(t, p.Endpoint)
		must.Return(t)(io.WriteString(conn, line+" HTTP/1.1\r\nHost: x\r\n\r\n"))
		responses[line] = conn
	}
	server.Until(t, "the proxy has all watches", func() bool { return requests() == before+float64(len(want)) })
	p.Signal(syscall.SIGTERM)
	for line, response := range responses {
		text, _ := io.ReadAll(response) // the proxy may reset the connection
		if !strings.HasPrefix(string(text), want[line]) || (want[line] == "" && len(text) > 0) {
			t.Errorf("%s gets %q", line, text)
		}
	}
}

// A member closes the connection of a JSON body that takes more than 30 s.
func TestSlowUploadHarmsNobody(t *testing.T) {
	need.Full(t)
	t.Parallel()
	_, p := start(t, 1, "--proxy-failure-wait", "3600000")
	conn := server.Dial(t, p.Endpoint)
	must.Return(t)(io.WriteString(conn, "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 1700000\r\n\r\n"))
	server.Repeat(t, 100*time.Millisecond, func(int) { _, _ = io.WriteString(conn, strings.Repeat(" ", 3000)) })
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
		t.Log("the upload has got", resp.Status)
	}
	server.Put(t, p.Endpoint, "/a", "1")
}

// The proxy accepts this head, and the member closes the connection.
func TestHugeHeadHarmsNobody(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "node"})
	flags, trusting := ca.MutualFlags(pair), ca.Client(pair)
	m := server.Start(t, server.Options{TLS: trusting, PeerTLS: true, Client: server.FreeAddr(t), Args: flags})
	o := server.Proxy("default="+m.Peer, append(flags, "--proxy-failure-wait", "3600000")...)
	o.TLS = trusting
	p, client := server.Start(t, o), server.HTTPClient(trusting)
	var header []string
	for i := range 50_000 {
		header = append(header, fmt.Sprint("X", i), "v")
	}
	status, text, err := server.Fetch(client, http.MethodGet, p.Endpoint+"/v2/keys/", "", header...)
	t.Log("the request has got", status, text, err)
	must.Return(t)(server.FetchOK(client, http.MethodGet, p.Endpoint+"/v2/keys/", ""))
}
