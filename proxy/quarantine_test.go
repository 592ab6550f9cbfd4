package proxy

import (
	"fmt"
	"net"
	"net/http"
	"testing"
)

func TestQuarantinedMemberIsAvoided(t *testing.T) {
	const refusal = `{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: corrupt cluster: this"}`
	for method, want := range map[string]string{"GET": "ok", "PUT": refusal} {
		first := newBackend(t, func(c net.Conn, _ *http.Request) bool {
			_, err := fmt.Fprintf(c, "HTTP/1.1 503 Unavailable\r\nContent-Length: %d\r\n\r\n%s", len(refusal), refusal)
			return err == nil
		})
		_, port := start(t, nil, first.url, newBackend(t, ok).url)
		if _, text := send(t, method, port+"/v2/keys/a", ""); text != want {
			t.Errorf("the first %s: %s", method, text)
		}
		if _, text := send(t, method, port+"/v2/keys/a", ""); text != "ok" || len(first.seen()) != 1 {
			t.Errorf("the second %s: %s, after %v", method, text, first.seen())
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
