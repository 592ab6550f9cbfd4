package server

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"runtime/debug"

	"pando/httpapi"
	"pando/internal/budget"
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
	reportRefused(port, s.certs.clients)
	openAccounts(port, s.budget)
	return port
}

// openAccounts gives each connection of a port an account in a budget.
func openAccounts(port *http.Server, b *budget.Budget) {
	remember := port.ConnContext
	port.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		ctx = remember(ctx, c)
		if secured, ok := c.(*tls.Conn); ok {
			c = secured.NetConn()
		}
		if ours, ok := c.(*limitedConn); ok {
			ours.account = b.Open(ours.Conn)
			ctx = budget.NewContext(ctx, ours.account)
		}
		return ctx
	}
}
