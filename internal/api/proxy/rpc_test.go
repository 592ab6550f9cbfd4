package proxy

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"pando/internal/network/httpconn"
)

func onlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

// rpcMember counts its calls, and answers each after it has read the request.
func rpcMember(t *testing.T, answer func(w http.ResponseWriter, request []byte)) (url string, calls *atomic.Int32) {
	calls = new(atomic.Int32)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		request, _ := io.ReadAll(r.Body)
		answer(w, request)
	}))
	s.Config.Protocols = onlyHTTP2()
	s.Start()
	t.Cleanup(s.Close)
	return s.URL, calls
}

// Package tlsconfig follows each connection to a member until the connection says that it is closed.
func TestConnectionToAMemberTellsOfItsEnd(t *testing.T) {
	url, _ := rpcMember(t, nil)
	plain, err := connect(Config{})(t.Context(), "tcp", mustParse(t, url).Host)
	if err != nil {
		t.Fatal(err)
	}
	teller, ok := plain.(httpconn.ClosedTeller)
	if !ok || teller.Closed() {
		t.Fatal("a new connection does not say that it is open")
	}
	tls.Client(plain, &tls.Config{}).Close()
	if !teller.Closed() {
		t.Error("the connection does not say that it is closed")
	}
}

// startRPC starts a proxy that tries the members in this order. The result makes a call, and returns its answer and status.
func startRPC(t *testing.T, urls ...string) (call func() string) {
	p, _ := start(t, nil, urls...)
	for i, e := range p.rpcEndpoints.all {
		e.text, e.url = urls[i], mustParse(t, urls[i])
	}
	port := httptest.NewUnstartedServer(p)
	p.Attach(port.Config)
	port.Start()
	client := &http.Client{Transport: &http.Transport{Protocols: onlyHTTP2()}}
	t.Cleanup(func() { client.CloseIdleConnections(); port.Close() })
	return func() string {
		t.Helper()
		resp, err := client.Post(port.URL+"/etcdserverpb.KV/Put", "application/grpc", strings.NewReader("request"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err != nil || len(p.endpoints.available()) != len(urls) {
			t.Fatalf("%v; members for HTTP: %v", err, p.endpoints.available())
		}
		return string(answer) + " " + resp.Header.Get("Grpc-Status") + resp.Trailer.Get("Grpc-Status")
	}
}

// TestRPCIsSentOnce: a call that a member may have got is not repeated, and the next one goes to another member.
func TestRPCIsSentOnce(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(http.ResponseWriter, []byte)
		want   string
	}{
		"no answer": {func(http.ResponseWriter, []byte) { panic(http.ErrAbortHandler) }, " 14"},
		"a stream that breaks": {func(w http.ResponseWriter, _ []byte) {
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}, " 14"},
		"quarantined": {func(w http.ResponseWriter, _ []byte) {
			w.Header().Set("Grpc-Status", "15")
			w.Header().Set("Grpc-Message", "etcdserver: corrupt cluster")
		}, " 15"},
	} {
		t.Run(name, func(t *testing.T) {
			bad, badCalls := rpcMember(t, c.answer)
			good, goodCalls := rpcMember(t, func(w http.ResponseWriter, request []byte) {
				_, _ = w.Write(request)
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			})
			call := startRPC(t, nobody(t), bad, good)
			if got := call(); got != c.want || goodCalls.Load() != 0 {
				t.Errorf("%q, and %d calls elsewhere", got, goodCalls.Load())
			}
			if got := call(); got != "request 0" || badCalls.Load() != 1 {
				t.Errorf("%q after %d calls to the first", got, badCalls.Load())
			}
		})
	}
}
