package httpapi

import (
	"context"
	"net"
	"net/http"

	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/wire"
)

// causeTooManyConnections is what a client is told whose connection is refused.
const causeTooManyConnections = "etcdserver: too many connections"

// connKey finds the connection in the context of a request.
type connKey struct{}

// rememberConn is http.Server.ConnContext.
func rememberConn(ctx context.Context, c net.Conn) context.Context {
	if ours := connOf(c); ours != nil {
		return context.WithValue(ctx, connKey{}, ours)
	}
	return ctx
}

// guardConnections wraps the handlers of both ports. It refuses requests on connections beyond the
// limit, and requests of HTTP/2 whose heads take too much memory.
//
// It makes a chunked request of HTTP/1 the last one on its connection. Such a request may have a
// Content-Length too, which net/http drops (RFC 9112, section 6.1). A proxy in front of the server
// that goes by the length would take the rest of the body for another request. The same holds for
// requests of HTTP/1.0 that may have a body: that version has no chunks, net/http drops the header
// and goes by the length.
func guardConnections(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1) && r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header()["Connection"] = closing
		}
		c, ours := r.Context().Value(connKey{}).(Conn)
		switch {
		case !ours:
			h.ServeHTTP(w, r)
		case c.Refused():
			w.Header()["Connection"] = closing
			keysapi.Refuse(w, r, causeTooManyConnections)
		case r.ProtoMajor > 1:
			if heads, more := &c.Head().of.budget, headSize(r)-freeHead; more > 0 {
				if !heads.Take(more) {
					keysapi.Refuse(w, r, wire.CauseTooMany)
					return
				}
				defer heads.Give(more)
			}
			h.ServeHTTP(w, r)
		default:
			c.Head().complete()
			h.ServeHTTP(w, r)
		}
	})
}

var closing = []string{"close"}
