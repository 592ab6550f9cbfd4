package tlsconfig

import (
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/ports/ability"
)

// maxError bounds an error in the log: it may quote the other side's certificate.
const maxError = 500

// logFailure logs what went wrong with a connection at an address. The same advice is given once a minute to each who; how many
// more there were since is said with the next one.
func (s *Source) logFailure(what, who, address string, err error) {
	a := s.advise(err)
	if a.text == "" {
		s.log.Debug(what, zap.String("address", address), zap.String("error", shortened(err.Error(), maxError)))
		return
	}
	due, silent := s.failed.now(what+who+a.format, time.Now())
	if !due {
		return
	}
	fields := []zap.Field{
		zap.String("address", address), zap.String("error", shortened(err.Error(), maxError)), zap.String("hint", a.text),
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(refused.UnverifiedCertificates) > 0 {
		subject := refused.UnverifiedCertificates[0].Subject.String()
		fields = append(fields, zap.String("certificate", shortened(subject, maxNames)))
	}
	if silent > 0 {
		fields = append(fields, zap.Int("not_logged_since", silent))
	}
	s.log.Warn(what, fields...)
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
			if _, tells := conn.NetConn().(ability.ClosedTeller); !tells {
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
	address, host := c.RemoteAddr().String(), ""
	if s.o.Port == "peer" {
		host, _, _ = net.SplitHostPort(address) // "" for all that have none
	}
	s.logFailure("a connection to the "+s.o.Port+" port was refused: the TLS handshake failed", host, address, err)
}

const (
	again     = time.Minute // before the same thing is logged again
	maxSeldom = 100         // things that are remembered; beyond that, nothing new is logged
)

// seldom decides what is logged: members try again several times a second, and strangers as often as they like.
type seldom struct {
	mu   sync.Mutex
	last map[string]*line
}

// line is when something was logged last, and how often it was not since.
type line struct {
	at     time.Time
	silent int
}

// now reports whether a thing is to be logged, and how often it was not since the last time.
func (s *seldom) now(what string, now time.Time) (due bool, silent int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.last[what]; l != nil {
		if now.Sub(l.at) < again {
			l.silent++
			return false, 0
		}
		silent, *l = l.silent, line{at: now}
		return true, silent
	}
	if len(s.last) >= maxSeldom {
		maps.DeleteFunc(s.last, func(_ string, l *line) bool { return now.Sub(l.at) >= again })
		if len(s.last) >= maxSeldom {
			return false, 0
		}
	}
	if s.last == nil {
		s.last = map[string]*line{}
	}
	s.last[what] = &line{at: now}
	return true, 0
}
