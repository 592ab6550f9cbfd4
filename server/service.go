package server

import (
	"context"
	"sync"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/ports"
)

// The loggers' names.
const (
	logServer    = "etcdserver"
	logAPI       = "etcdhttp"
	logEngine    = "raft"
	logTransport = "rafthttp"
	logV3        = "v3"
)

// service is what a member and a proxy have in common: ports that are served, and an end.
type service struct {
	logs  *zap.Logger // of which each package gets one with its name
	log   *zap.Logger // the server's own
	ports *ports.Ports

	fatal   chan struct{} // closed at the first fatal error
	reason  error         // it; read after fatal is closed
	failing sync.Once
}

// openPorts begins a service.
func (s *service) openPorts(ctx context.Context, cfg *config.Config, kind ports.Kind, logs *zap.Logger) (err error) {
	s.logs, s.log, s.fatal = logs, logs.Named(logServer), make(chan struct{})
	s.ports, err = ports.Open(ctx, cfg, kind, s.log, s.fail)
	return err
}

// fail ends the service because of err; only the first one counts.
func (s *service) fail(err error) {
	s.failing.Do(func() {
		s.reason = err
		close(s.fatal)
	})
}

// Failed implements Process.
func (s *service) Failed() <-chan struct{} { return s.fatal }

// why is the reason if the service has failed, or else how it ended.
func (s *service) why(err error) error {
	select {
	case <-s.fatal:
		return s.reason
	default:
		return err
	}
}
