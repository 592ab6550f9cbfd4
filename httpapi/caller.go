package httpapi

import (
	"context"
	"net/http"
	"strings"
)

// isRead reports whether a request is a GET or a HEAD.
func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// isForwarded reports whether a proxy has passed the request on.
func isForwarded(r *http.Request) bool {
	return r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
}

// clientOf is the address of the client, without its port.
func clientOf(r *http.Request) string {
	end := strings.LastIndexByte(r.RemoteAddr, ':') // each login asks, and net.SplitHostPort takes long
	if end < 0 {
		return r.RemoteAddr
	}
	return strings.TrimSuffix(strings.TrimPrefix(r.RemoteAddr[:end], "["), "]")
}

// detachedContext is the context of a request that is carried out even if its client sends nothing
// more: a client that has closed its side may still read, and etcd answers it. Everything that uses
// this context has a time limit of its own. Watches have none, and use the context of the request.
func detachedContext(r *http.Request) context.Context {
	if ctx := r.Context(); ctx.Done() != nil {
		return context.WithoutCancel(ctx)
	}
	return r.Context()
}

// conditionHeaders make a write conditional (RFC 9110, section 13.1). If-Unmodified-Since does not,
// because nothing here has a modification date.
var conditionHeaders = [...]string{"If-Match", "If-None-Match"}

// conditionOf returns the value of a condition header. An empty header is the same as none.
func conditionOf(r *http.Request, name string) string {
	return strings.Trim(strings.Join(r.Header[name], ","), ", ")
}
