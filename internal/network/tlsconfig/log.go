package tlsconfig

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"syscall"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/network/httpconn"
)

// maxError bounds an error in the log: it may quote the other side's certificate.
const maxError = 500

// logFailure logs what went wrong with a connection at an address. The same advice is given once a minute to each who; how many
// more there were since is said with the next one.
func (s *Source) logFailure(what, who, address string, err error, marks ...zap.Field) {
	a := s.advise(err)
	if a.text == "" && hungUp(err) {
		s.log.Debug(what, zap.String("address", address), zap.String("error", shortened(err.Error(), maxError)))
		return
	}
	note, due := s.failed.AllowClient(what+a.format, "", who)
	if !due {
		return
	}
	fields := append(marks, zap.String("address", address), zap.String("error", shortened(err.Error(), maxError)))
	if a.text != "" {
		fields = append(fields, zap.String("hint", a.text))
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(refused.UnverifiedCertificates) > 0 {
		subject := refused.UnverifiedCertificates[0].Subject.String()
		fields = append(fields, zap.String("certificate", shortened(subject, maxNames)))
	}
	s.log.Warn(what, append(fields, note)...)
}

// hungUp reports whether either side has merely closed the connection, as health checks do.
func hungUp(err error) bool {
	ends := []error{io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE, context.Canceled}
	return slices.ContainsFunc(ends, func(end error) bool { return errors.Is(err, end) })
}

// ConnState is for the http.Server of the port: it logs, now and then, why somebody who connected was turned away. Members are
// told apart by their hosts. Clients are not: there may be any number. It also tells Enforce which connections are open.
func (s *Source) ConnState(c net.Conn, state http.ConnState) {
	conn, ok := c.(*tls.Conn)
	if ok && s.rechecks() {
		switch state {
		case http.StateNew:
			s.connections.add(conn.NetConn(), nil)
		case http.StateHijacked: // a member's stream: net/http does not report its end
			if _, tells := conn.NetConn().(httpconn.ClosedTeller); !tells {
				s.connections.remove(conn.NetConn())
			}
		case http.StateClosed:
			s.connections.remove(conn.NetConn())
		}
	}
	if !ok || state != http.StateClosed || conn.ConnectionState().HandshakeComplete {
		return
	}
	err := conn.Handshake() // it has failed: this says how
	if err == nil {
		return
	}
	address := c.RemoteAddr().String()
	host, _, _ := net.SplitHostPort(address) // "" for all that have none
	s.logFailure("a connection to the "+s.o.Port+" port was refused: the TLS handshake failed", host, address, err, logging.MarkClients)
}
