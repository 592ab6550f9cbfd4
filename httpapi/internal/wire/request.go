package wire

import (
	"context"
	"net/http"
	"strings"
)

// IsRead reports whether a request is a GET or a HEAD.
func IsRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// IsForwarded reports whether a proxy has passed the request on.
func IsForwarded(r *http.Request) bool {
	return r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
}

// ClientAddress is the address of the client, without its port.
func ClientAddress(r *http.Request) string {
	host, _, _ := strings.CutLast(r.RemoteAddr, ":") // each login asks, and net.SplitHostPort takes long
	return strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
}

// DetachedContext is the context of a request that is carried out even if its client sends nothing
// more: a client that has closed its side may still read, and etcd answers it. Everything that uses
// this context has a time limit of its own. Watches have none, and use the context of the request.
func DetachedContext(r *http.Request) context.Context {
	if ctx := r.Context(); ctx.Done() != nil {
		return context.WithoutCancel(ctx)
	}
	return r.Context()
}

// ConditionHeaders make a write conditional (RFC 9110, section 13.1). If-Unmodified-Since does not,
// because nothing here has a modification date.
var ConditionHeaders = [...]string{"If-Match", "If-None-Match"}

// ConditionOf returns the value of a condition header. An empty header is the same as none.
func ConditionOf(r *http.Request, name string) string {
	return strings.Trim(strings.Join(r.Header[name], ","), ", ")
}
