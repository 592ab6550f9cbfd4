package ports

import (
	"bytes"
	"net"
	"net/http"
	"strings"

	"go.uber.org/zap"

	v3 "pando/internal/api/v3"
	"pando/internal/logging"
)

// logStray warns, once a minute for each reason and client, of a URL with a wrong scheme, host or port.
func (p *Ports) logStray(reason, from string, detail zap.Field) {
	host, _, _ := net.SplitHostPort(from) // "" for a Unix socket
	note, ok := p.strays.AllowClient(reason, "", host)
	if ok {
		p.log.Warn("a request was refused: "+reason, zap.String("from", from), detail, note, logging.MarkClients)
	}
}

func (p *Ports) logWrongHost(r *http.Request) {
	p.logStray("its host is not in --host-whitelist", r.RemoteAddr, zap.String("host", logging.Shorten(r.Host)))
}

// logWrongPort wraps the handler of the peer port. A gRPC client's connection begins with the method PRI.
func (p *Ports) logWrongPort(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		if strings.HasPrefix(path, "/v2/keys") || path == "/v2/machines" || v3.InJSON(path) || r.Method == "PRI" {
			p.logStray("a client has used the peer port", r.RemoteAddr, zap.Skip())
		}
		h.ServeHTTP(w, r)
	})
}

// tlsHandshake is how a client's first TLS record begins.
const tlsHandshake = "\x16\x03"

// wrongSchemes logs the TLS handshakes among the connections that package httpserver could not read.
type wrongSchemes struct {
	net.Listener
	ports *Ports
}

// Accept implements net.Listener.
func (l wrongSchemes) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if ours, ok := c.(*limitedConn); ok && bytes.HasPrefix(ours.unread, []byte(tlsHandshake)) {
		l.ports.logStray("a client has used https:// on a port without TLS", c.RemoteAddr().String(), zap.Skip())
	}
	return c, err
}
