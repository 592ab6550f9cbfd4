package server

import (
	"context"
	"net"
	"net/http"
	"runtime/debug"

	"pando/httpapi"
	"pando/internal/guard/budget"
)

// newBudget returns what the clients of both APIs may hold together.
func (s *server) newBudget() *budget.Budget {
	l := s.cfg.Limits
	b := budget.New(budget.Options{
		Process: debug.SetMemoryLimit(-1), // only reads it
		Memory:  l.ClientMemory, Streams: l.AllStreams, Watchers: l.Watchers,
		Data:   func() int64 { return s.machine.Database().Size() },
		Logger: s.log,
	})
	s.metrics.ShowBudget(b)
	return b
}

// newClientPort returns an HTTP server whose connections each have an account in the budget.
func (s *server) newClientPort(h http.Handler, limits httpapi.Limits) *http.Server {
	if s.cfg.EnableV3 { // a connection learns its limit before it shows whether it speaks gRPC
		limits.Streams = s.cfg.Limits.RPCStreams
	}
	port := httpapi.NewHTTPServer(h, s.log, limits)
	follow := port.ConnState
	port.ConnState = func(c net.Conn, state http.ConnState) {
		if follow(c, state); state != http.StateNew { // a securePort has reported that before the handshake
			s.certs.clients.ConnState(c, state)
		}
	}
	openAccounts(port, s.budget)
	return port
}

// openAccounts gives each connection of a port an account in a budget.
func openAccounts(port *http.Server, b *budget.Budget) {
	remember := port.ConnContext
	port.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		ctx = remember(ctx, c)
		if ours, ok := socketOf(c); ok {
			account := b.Open(ours.Conn)
			if ours.account.Store(account); ours.Closed() { // its certificate has just been revoked
				account.Close()
			}
			ctx = budget.NewContext(ctx, account)
		}
		return ctx
	}
}
