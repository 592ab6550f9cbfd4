package httpconn

import (
	"net/http"
	"strings"
)

// This file makes Patroni and python-etcd leave a member that cannot serve them.
//
// Most clients try the next member after a 503. These two stay with any member that responds, and move
// on only after a timeout or a broken connection. So their refusal announces a longer body than it has,
// and the connection closes. The status and the cause are still there for a person or a proxy to read.

// announcedLength is more bytes than any refusal has.
const announcedLength = "65536"

func ignoresRefusals(r *http.Request) bool {
	agent := r.UserAgent()
	return strings.HasPrefix(agent, "Patroni") || strings.HasPrefix(agent, "python-urllib3")
}

// ForceFailover prepares the header of a refusal so that the client tries another member.
func ForceFailover(header http.Header, r *http.Request) {
	if ignoresRefusals(r) {
		header.Del("Transfer-Encoding")
		header.Set("Content-Length", announcedLength)
		header.Set("Connection", "close")
	}
}

// FailoverGateway applies ForceFailover to the refusals of the v3 API's JSON gateway, while elsewhere returns true.
func FailoverGateway(gateway http.Handler, elsewhere func() bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && ignoresRefusals(r) {
			w = gatewayWriter{w, r, elsewhere}
		}
		gateway.ServeHTTP(w, r)
	})
}

type gatewayWriter struct {
	http.ResponseWriter
	request   *http.Request
	elsewhere func() bool
}

// WriteHeader implements http.ResponseWriter. The gateway reports a full disk with status 429.
func (w gatewayWriter) WriteHeader(status int) {
	refused := status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	if refused && w.elsewhere() {
		ForceFailover(w.Header(), w.request)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Flush implements http.Flusher. The next write reports a broken connection.
func (w gatewayWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

// Unwrap lets http.ResponseController set deadlines.
func (w gatewayWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
