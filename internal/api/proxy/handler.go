package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"pando/httpapi/framing"
	"pando/internal/network/endpoint"
	"pando/internal/wait"
)

// ServeHTTP answers what is about the proxy itself and passes on everything else.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/v2/config/local/proxy":
		p.serveConfig(w, r)
		return
	case r.URL.Path == "/metrics":
		p.metrics.serve(w, r)
		return
	case r.Method == http.MethodConnect: // a tunnel is no request that a member knows
		notAllowed(w, "GET, HEAD, POST, PUT, DELETE")
		return
	}
	p.metrics.come(r)
	account := p.cfg.Budget.Account(r.Context())
	if r.ProtoMajor == 2 {
		if err := account.OpenStream(); err != nil {
			refuseOneMore(w, r, err)
			return
		}
		defer account.CloseStream()
	}
	if !isWebSocket(r) { // only a WebSocket has its token there
		delete(r.Header, "Cookie") // with HTTP/2 a watch would keep much more of them than the client has sent
	}
	forward := p.forward.ServeHTTP
	if isRPC(r) && linksOf(r.Context()) != nil {
		forward = p.forwardRPC // a stream's requests come whenever its client likes
	} else if r.ContentLength != 0 {
		body := newPacedBody(w, r.Body, p.pace)
		defer body.detach()
		r.Body = body
	}
	if isWatch(r) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(p.watches, cancel)()
		r = r.WithContext(ctx)
	}
	if !wait.For(r.Context(), p.looked) {
		panic(http.ErrAbortHandler)
	}
	w = newPacedWriter(w, p.pace)
	if !isStream(r) || !framing.Chunked(r) {
		forward(w, r)
		return
	}
	whole := framing.NewWriter(w, account)
	defer whole.Close()
	forward(whole, r)
	whole.Finish()
}

func refuseOneMore(w http.ResponseWriter, r *http.Request, why error) {
	if isRPC(r) {
		refuseRPC(w, codes.ResourceExhausted, why)
	} else {
		writeMessage(w, http.StatusServiceUnavailable, why)
	}
}

// isWatch: it may be answered at any time, or never.
func isWatch(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.Contains(r.URL.RawQuery, "wait") ||
		isWebSocket(r) || watchesInJSON(r) || methods[r.URL.Path].waits
}

// waitsForValue reports whether a request is a watch that gets no header until it ends.
func waitsForValue(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/v2/raw/") && isWatch(r)
}

// mayWait reports whether a healthy member may take any time to send a response's header.
func mayWait(r *http.Request) bool {
	return waitsForValue(r) || methods[r.URL.Path].waits || isLockInJSON(r)
}

// isLockInJSON reports whether a request is about a lock or an election.
func isLockInJSON(r *http.Request) bool {
	path := endpoint.CanonicalV3Path(r.URL.Path)
	return strings.HasPrefix(path, "/v3/lock/") || strings.HasPrefix(path, "/v3/election/")
}

// isStream reports whether the answer may be a series of messages in JSON.
func isStream(r *http.Request) bool {
	if r.Method == http.MethodGet {
		return strings.Contains(r.URL.RawQuery, "stream=") || strings.Contains(r.Header.Get("Accept"), "text/event-stream")
	}
	switch endpoint.CanonicalV3Path(r.URL.Path) {
	case "/v3/watch", "/v3/lease/keepalive", "/v3/election/observe", "/v3/maintenance/snapshot":
		return true
	}
	return false
}

func isWebSocket(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

func watchesInJSON(r *http.Request) bool {
	return endpoint.CanonicalV3Path(r.URL.Path) == "/v3/watch"
}

var errReadOnly = errors.New("proxy: this proxy is read-only")

// ReadOnly lets nothing through but GET and the gRPC calls that only read; of WebSockets only watches.
// Everything else, HEAD and OPTIONS included, is an empty 501.
func ReadOnly(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isRPC(r) && methods[r.URL.Path].reads, r.Method == http.MethodGet && (!isWebSocket(r) || watchesInJSON(r)):
			h.ServeHTTP(w, r)
		case isRPC(r):
			refuseRPC(w, codes.PermissionDenied, errReadOnly)
		default:
			w.WriteHeader(http.StatusNotImplemented)
		}
	})
}

// serveConfig says which members requests go to now.
func (p *Proxy) serveConfig(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		notAllowed(w, "GET")
		return
	}
	list := struct {
		Endpoints []string `json:"endpoints"`
	}{[]string{}}
	for _, e := range p.endpoints.available() {
		list.Endpoints = append(list.Endpoints, e.text)
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_ = json.NewEncoder(w).Encode(list) // the client has gone
}

func notAllowed(w http.ResponseWriter, allowed string) {
	w.Header().Set("Allow", allowed)
	http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
}

// writeMessage is the JSON error of the v2 API outside of keys (docs/dev/spec/cluster.md, section 1).
func writeMessage(w http.ResponseWriter, status int, err error) {
	text, _ := json.Marshal(struct { // a string encodes
		Message string `json:"message"`
	}{err.Error()})
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(text)
}
