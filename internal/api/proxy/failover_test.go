package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pando/test/harness/server"
)

const refusal = `{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: corrupt cluster: this"}`

var refuses = responds(503, refusal)

func responds(status int, body string) func(net.Conn, *http.Request) bool {
	return func(c net.Conn, _ *http.Request) bool {
		_, err := fmt.Fprintf(c, "HTTP/1.1 %d Refused\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
		return err == nil
	}
}

// A gateway in front of a member also says 503 when it has lost the member's response.
func TestWriteInDoubtIsNotRepeated(t *testing.T) {
	for _, c := range []struct {
		path   string
		status int
		body   string
	}{
		{"/v2/keys/a", 503, "upstream connect error or disconnect/reset before headers"},
		{"/v2/keys/a", 503, `{"message":"Service Unavailable"}`},
		{"/v2/txn", 503, ""},
		{"/v3/kv/put", 400, `{"error":"etcdserver: rpc not supported for learner","code":9}`},
		{"/v3/lock/lock", 500, `{"error":"etcdserver: no leader","code":2}`},
		{"/v3/kv/put", 429, `{"error":"etcdserver: mvcc: database space exceeded","code":8}`},
	} {
		first, second := newBackend(t, responds(c.status, c.body)), newBackend(t, ok)
		_, port := start(t, nil, first.url, second.url)
		if status, text := send(t, "POST", port+c.path, "value=1"); status != c.status || text != c.body {
			t.Errorf("%+v: the client has got %d %s", c, status, text)
		}
		if _, text := send(t, "POST", port+c.path, "value=2"); text != "ok" || len(second.seen()) != 1 {
			t.Errorf("%+v: the next write has got %s, and the second member %v", c, text, second.seen())
		}
	}
	_, port := start(t, nil, newBackend(t, responds(503, "")).url, newBackend(t, ok).url)
	if _, text := send(t, "GET", port+"/v2/keys/a", ""); text != "ok" {
		t.Errorf("a read was not repeated: %s", text)
	}
}

func TestRefusingMemberIsAvoided(t *testing.T) {
	for name, c := range map[string]struct{ method, path, body, want string }{
		"a read":                           {"GET", "/v2/keys/a", "", "ok"},
		"a write":                          {"POST", "/v2/keys/a", "value=1", "ok"},
		"a write that is too long to keep": {"PUT", "/v2/keys/a", strings.Repeat("v", bufferSize+1), refusal},
		"a v3 write, which is in doubt":    {"POST", "/v3/kv/put", "{}", refusal},
	} {
		first, second := newBackend(t, refuses), newBackend(t, ok)
		_, port := start(t, nil, first.url, second.url)
		if _, text := send(t, c.method, port+c.path, c.body); text != c.want {
			t.Errorf("%s: the first response is %s", name, text)
		}
		if _, text := send(t, c.method, port+c.path, c.body); text != "ok" || len(first.seen()) != 1 {
			t.Errorf("%s: the second response is %s, after %v", name, text, first.seen())
		}
		if first.seen()[0] != second.seen()[0] {
			t.Errorf("%s: the members have got %v and %v", name, first.seen(), second.seen())
		}
	}
}

func TestInvalidStatusIsNoResponse(t *testing.T) {
	odd := newBackend(t, func(c net.Conn, _ *http.Request) bool {
		_, _ = io.WriteString(c, "HTTP/1.1 099 Odd\r\n\r\n")
		return false
	})
	_, port := start(t, nil, odd.url, newBackend(t, ok).url)
	for _, want := range []int{502, 200} {
		if status, text := send(t, "PUT", port+"/v2/keys/a", "value=1"); status != want {
			t.Errorf("the response is %d %s", status, text)
		}
	}
}

// A 502 would leave the client in doubt about a write that no member has applied.
func TestRefusalOutranksAnUnreachableMember(t *testing.T) {
	_, port := start(t, nil, newBackend(t, refuses).url, "http://"+server.FreeAddr(t))
	if status, text := send(t, "PUT", port+"/v2/keys/a", "value=1"); status != 503 || text != refusal {
		t.Errorf("the response is %d %s", status, text)
	}
}

func TestMemberThatOutlastsItsClientIsAvoided(t *testing.T) {
	gone, leave := context.WithCancel(t.Context())
	leave()
	for target, want := range map[string]string{
		"/v2/keys/a": "http://b", "/v3/kv/put": "http://b", "/etcdserverpb.KV/Put": "http://b",
		"/v2/raw/a?wait=true": "http://a", "/v3/election/campaign": "http://a", "/v3lockpb.Lock/Lock": "http://a",
	} {
		p, _ := start(t, nil, "http://a", "http://b")
		a := &attempt{order: &p.endpoints, to: p.endpoints.available()[0], began: time.Now().Add(-time.Second)}
		_ = p.blame(httptest.NewRequestWithContext(gone, "GET", target, nil), a, gone.Err())
		if got := p.endpoints.available()[0].text; got != want {
			t.Errorf("after %s the first member is %s", target, got)
		}
	}
}

// A member that has not caught up lets each request time out. The proxy must not keep preferring it.
func TestMemberThatTimesOutIsAvoided(t *testing.T) {
	const timeout = `{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: request timed out"}`
	first := newBackend(t, func(c net.Conn, _ *http.Request) bool {
		_, err := fmt.Fprintf(c, "HTTP/1.1 500 Error\r\nContent-Length: %d\r\n\r\n%s", len(timeout), timeout)
		return err == nil
	})
	_, port := start(t, nil, first.url, newBackend(t, ok).url)
	for _, want := range []string{timeout, "ok"} {
		if _, text := send(t, "GET", port+"/v2/keys/a", ""); text != want {
			t.Errorf("the response is %s, not %s", text, want)
		}
	}
}
