package v3

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// webSocket is a client's end. Its methods fail the test.
type webSocket struct {
	*websocket.Conn
	t   *testing.T
	ctx context.Context
}

func dialSocket(t *testing.T, address string, o *websocket.DialOptions) webSocket {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	c, _, err := websocket.Dial(ctx, address, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.CloseNow() })
	c.SetReadLimit(-1)
	return webSocket{c, t, ctx}
}

// socketStatus is the status of the answer to a handshake.
func socketStatus(t *testing.T, address string, header http.Header) int {
	t.Helper()
	c, answer, err := websocket.Dial(t.Context(), address, &websocket.DialOptions{HTTPHeader: header})
	if answer == nil {
		t.Fatal(err)
	}
	if c != nil {
		t.Cleanup(func() { _ = c.CloseNow() })
	}
	return answer.StatusCode
}

func (s webSocket) send(text string) webSocket {
	s.t.Helper()
	if err := s.Write(s.ctx, websocket.MessageText, []byte(text)); err != nil {
		s.t.Fatal(err)
	}
	return s
}

func (s webSocket) expect(part string) webSocket {
	s.t.Helper()
	kind, text, err := s.Read(s.ctx)
	if err != nil || kind != websocket.MessageText || !strings.Contains(string(text), part) || strings.Contains(string(text), "\n") {
		s.t.Fatalf("%.300q, %v; want %.100s", text, err, part)
	}
	return s
}

func (s webSocket) expectClose(code websocket.StatusCode) {
	s.t.Helper()
	if _, text, err := s.Read(s.ctx); websocket.CloseStatus(err) != code {
		s.t.Fatalf("%.300q, %v; want %v", text, err, code)
	}
}

const watchA = `{"create_request":{"key":"YQ=="}}`

// TestWebSocket: requests and answers go both ways, one message a frame.
func TestWebSocket(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	watch := dialSocket(t, s.Endpoint+"/v3/watch", nil).send(watchA).expect(`"created":true`)
	large := strings.Repeat("AAAA", 100_000)
	server.Post(t, s.Endpoint+"/v3/kv/put", `{"key":"YQ==","value":"`+large+`"}`)
	watch.expect(large + `"}}]}}`)
	watch.send("").send(`{"create_request":{"key":"Yg==","watch_id":7}}` + "\n" + `{"cancel_request":{"watch_id":7}}`)
	watch.expect(`"watch_id":"7","created":true`).expect(`"watch_id":"7","canceled":true`)
	watch.send(`{"create_request":{"key":"a"}}`).expect(`"grpc_code":3,"http_code":400,"message":"key must be base64`)
	watch.expectClose(websocket.StatusInvalidFramePayloadData)

	dialSocket(t, s.Endpoint+"/v3beta/lease/grant", nil).send(`{"ID":5,"TTL":60}`).expect(`"TTL":"60"`).
		expectClose(websocket.StatusNormalClosure)
	dialSocket(t, s.Endpoint+"/v3/lease/keepalive", nil).send(`{"ID":5}`).expect(`"TTL":"60"`).send(`{"ID":5}`).expect(`"TTL":"60"`)
	dialSocket(t, s.Endpoint+"/v3/kv/put", nil).send(`{"key":"foo"}`).expect(`"code":3`)

	// The server closes the connection a second after a refusal. A message that is only one byte too
	// long has been sent whole by then, however slow the client is.
	const limit = (2 << 20) / 3 * 4
	dialSocket(t, s.Endpoint+"/v3/watch", nil).send(strings.Repeat(" ", limit+1)).expect("request is too large").
		expectClose(websocket.StatusMessageTooBig)
}

// TestWebSocketLeavesNothing: a client that goes away takes its watchers and its share of the budget along.
func TestWebSocketLeavesNothing(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	watch := dialSocket(t, s.Endpoint+"/v3/watch", nil).send(watchA + strings.Repeat(" ", 1<<20)).expect(`"created":true`)
	await := func(lines ...string) {
		server.Eventually(t, "the budget", func() error {
			page := server.Get(t, s.Endpoint+"/metrics")
			for _, line := range lines {
				if !strings.Contains(page, "\npando_budget_used{resource="+line+"\n") {
					return fmt.Errorf("missing: %s", line)
				}
			}
			return nil
		})
	}
	await(`"memory"} 0`, `"streams"} 1`, `"watchers"} 1`)
	_ = watch.CloseNow()
	await(`"memory"} 0`, `"streams"} 0`, `"watchers"} 0`)
}

// TestWebSocketTokens: a token counts wherever etcd takes it, and nothing is allowed without one.
func TestWebSocketTokens(t *testing.T) {
	t.Parallel()
	s := start(t, "", cheap, "--cors=*")
	c := connect(t, s)
	protect(t, c)
	login, err := c.Authenticate(t.Context(), "root", "rootpw")
	if err != nil {
		t.Fatal(err)
	}
	const refused, cookie = `"canceled":true`, "token="
	for i, c := range []struct {
		options websocket.DialOptions
		allowed bool
	}{
		{websocket.DialOptions{}, false},
		{websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {login.Token}}}, true},
		{websocket.DialOptions{Subprotocols: []string{"Bearer", login.Token}}, true},
		{websocket.DialOptions{Subprotocols: []string{login.Token}}, true},
		{websocket.DialOptions{Subprotocols: []string{"Bearer", "wrong.1"}}, false},
		{websocket.DialOptions{HTTPHeader: http.Header{"Cookie": {cookie + login.Token}}}, true},
		{websocket.DialOptions{HTTPHeader: http.Header{"Cookie": {cookie + login.Token}, "Origin": {"http://other.example"}}}, false},
	} {
		watch := dialSocket(t, s.Endpoint+"/v3/watch", &c.options).send(watchA)
		if _, text, err := watch.Read(watch.ctx); err != nil || strings.Contains(string(text), refused) == c.allowed {
			t.Errorf("case %d: %s, %v", i, text, err)
		}
	}
	dialSocket(t, s.Endpoint+"/v3/maintenance/snapshot", nil).send(`{}`).expect("user name is empty")
}

// TestWebSocketRefusals: what keeps a POST out keeps a WebSocket out.
func TestWebSocketRefusals(t *testing.T) {
	t.Parallel()
	s, off := start(t, "", "--cors=http://friend.example"), start(t, "", "--enable-grpc-gateway=false")
	for _, c := range []struct {
		address string
		header  http.Header
		want    int
	}{
		{s.Endpoint + "/v3/watch", http.Header{"Origin": {s.Endpoint}}, 101},
		{s.Endpoint + "/v3/watch", http.Header{"Origin": {"http://friend.example"}}, 101},
		{s.Endpoint + "/v3/watch", http.Header{"Origin": {"http://other.example"}}, 403},
		{s.Endpoint + "/v3/watch", http.Header{"Origin": {"null"}}, 403},
		{s.Endpoint + "/v3/watch", http.Header{"X-Forwarded-For": {"127.0.0.1"}}, 101},
		{s.Endpoint + "/v3/kv/put", http.Header{"X-Forwarded-For": {"127.0.0.1"}}, 400},
		{off.Endpoint + "/v3/watch", nil, 404},
	} {
		if got := socketStatus(t, c.address, c.header); got != c.want {
			t.Errorf("%s %v: %d, want %d", c.address, c.header, got, c.want)
		}
	}
}

// TestWebSocketAtAStop: over TLS, one client is told, and one that does not read holds nothing up.
func TestWebSocketAtAStop(t *testing.T) {
	need.Long(t)
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair, trust := ca.Sign(t, certs.Leaf{Name: "server", Hosts: []string{"127.0.0.1"}}), &tls.Config{RootCAs: ca.Pool()}
	s := server.Start(t, server.Options{TLS: trust, Args: []string{"--cert-file", pair.Cert, "--key-file", pair.Key}})
	o := &websocket.DialOptions{HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}}}
	dialSocket(t, s.Endpoint+"/v3/watch", o).send(watchA).expect(`"created":true`) // and reads no more
	for range 7 {                                                                  // more than the buffers of a connection take
		dialSocket(t, s.Endpoint+"/v3/kv/put", o).send(`{"key":"YQ==","value":"` + strings.Repeat("AAAA", 300_000) + `"}`).expect("revision")
	}
	reader := dialSocket(t, s.Endpoint+"/v3/watch", o).send(watchA).expect(`"created":true`)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	reader.expect("etcdserver: server stopped")
}

// TestUnreadableJSON: nothing of such a request is carried out, and a stream says so, too.
func TestUnreadableJSON(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	for path, body := range map[string]string{
		"kv/txn":          `{"compare":[{"key":"YQ==","result":"NOTEQUAL"}],"success":[{"request_put":{"key":"YQ=="}}]}`,
		"kv/put":          `{"key":"foo","value":"bar"}`,
		"watch":           `{"create_request":{"key":"a"}}`,
		"lease/keepalive": `{"ID":1}{"ID":"x"}`,
	} {
		if code, text := server.Post(t, s.Endpoint+"/v3/"+path, body); code != http.StatusBadRequest || !strings.Contains(text, `"code":3`) {
			t.Errorf("%s: %d %s", path, code, text)
		}
	}
	if _, text := server.Post(t, s.Endpoint+"/v3/maintenance/status", "null"); !strings.Contains(text, `"revision":"1"`) {
		t.Errorf("something was written: %s", text)
	}
}
