package server

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/cluster/start/discovery"
	"pando/internal/host"
	"pando/internal/monitoring/warnings"
)

// Options are what the process gives a server.
type Options struct {
	// Logger is told what happens, under the names of etcd's packages, because --log-package-levels goes by them.
	// nil: nothing is logged.
	Logger *zap.Logger
	// SetLogLevel is httpapi's.
	SetLogLevel func(name string) bool
	// Opening is called once, before the first client is answered. Until then the process may end at
	// any moment. nil: nobody wants to know.
	Opening func()
	// Started is called once, when the server serves keys, so that the next member may be restarted. It is also called
	// if the server finds no leader to catch up with. nil: nobody wants to know.
	Started func()
	// Settled is called once, when the server answers for its cluster and has nothing more to write by itself. It gets the URLs
	// of the client port, as they are bound, and whether the data directory was empty. nil: nobody wants to know.
	Settled func(clientURLs []string, first bool)
	// Network is for Pando's own tests. nil: the machine's.
	Network host.Network

	warnings *warnings.List // which Logger fills; set by Start
}

// Process is what runs until it is told to stop: a member or a proxy.
type Process interface {
	// Failed is closed when it cannot go on; Close then says why.
	Failed() <-chan struct{}
	// Close stops it and waits until it has stopped, some seconds at most. It is called once.
	Close() error
}

// Start starts what the data directory belongs to or, if it is empty, what the flags ask for.
// What could not be started has let go of everything.
func Start(cfg *config.Config, o Options) (Process, error) {
	o.Logger, o.warnings = warnings.Attach(cmp.Or(o.Logger, zap.NewNop()))
	if o.Opening == nil {
		o.Opening = func() {}
	}
	if o.Started == nil {
		o.Started = func() {}
	}
	if o.Settled == nil {
		o.Settled = func([]string, bool) {}
	}
	s := &supervisor{cfg: cfg, options: o, log: o.Logger.Named(logServer), done: make(chan struct{})}
	s.life, s.end = context.WithCancel(context.Background())
	var settled sync.Once
	s.options.Opening, s.options.Started = sync.OnceFunc(o.Opening), sync.OnceFunc(o.Started)
	s.options.Settled = func(urls []string, first bool) { settled.Do(func() { o.Settled(urls, first) }) }
	outcome := make(chan error, 2) // nil when a member or a wait has begun; then what run returns
	s.started = sync.OnceFunc(func() { outcome <- nil })
	go func() {
		defer close(s.done)
		s.err = s.run()
		outcome <- s.err
	}()
	if <-outcome != nil {
		return nil, s.Close()
	}
	return s, nil
}

// startPrepared starts a member or a proxy.
func startPrepared(begin *bootstrap.Start, o Options) (Process, error) {
	cfg, log := begin.Config, o.Logger.Named(logServer)
	if begin.IsProxy() {
		return startProxy(cfg, o)
	}
	p, err := startMember(begin, o)
	if errors.Is(err, discovery.ErrFull) && cfg.Discovery.FallBackToProxy {
		log.Info("discovery cluster full, falling back to proxy")
		return startProxy(cfg, o)
	}
	if errors.As(err, new(*discovery.JoinError)) {
		bootstrap.ExplainDiscovery(cfg, log, err)
	}
	return p, err
}
