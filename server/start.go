package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"go.uber.org/zap"

	"pando/config"
	"pando/discovery"
	"pando/internal/datadir"
	"pando/internal/enroll"
	"pando/raft"
)

// role is what a data directory belongs to.
type role string

const (
	nobody    role = ""
	member    role = "member"
	proxyRole role = "proxy"
)

// Options are what the process gives a server.
type Options struct {
	// Logger is told what happens, under the names of etcd's packages, because --log-package-levels goes by them.
	Logger *zap.Logger
	// SetLogLevel is httpapi's.
	SetLogLevel func(name string) bool
	// Opening is called when a start can no longer fail, before the first client is answered. Until then the process may end at
	// any moment. nil: nobody wants to know.
	Opening func()
	// Settled is called once, when the server answers for its cluster and has nothing more to write by itself. It gets the URLs
	// of the client port, as they are bound, and whether the data directory was empty. nil: nobody wants to know.
	Settled func(clientURLs []string, first bool)

	identity *enroll.Identity // of a self-managed member; Start sets it
}

func (o Options) opening() {
	if o.Opening != nil {
		o.Opening()
	}
}

// settled hands on the URLs of the listeners. first: the data directory was empty.
func (o Options) settled(clients listeners, first bool) {
	if o.Settled == nil {
		return
	}
	var urls []string
	for _, l := range clients {
		if !l.onlyRPC {
			urls = append(urls, l.url())
		}
	}
	o.Settled(urls, first)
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
	log := o.Logger.Named(logServer)
	var err error
	if o.identity, err = prepareEnrollment(cfg, log); err != nil {
		return nil, err
	}
	if err := becomeRestored(cfg, log); err != nil {
		return nil, err
	}
	who, err := roleOf(cfg.DataDir, log)
	if err != nil {
		return nil, err
	}
	if who == proxyRole {
		notFirst(who, log)
	}
	if d := cfg.Discovery; who == proxyRole && d.URL+d.SRV != "" {
		log.Warn("discovery ignored since the proxy has already been initialized", zap.String("token", config.Redacted(d.URL)), zap.String("domain", d.SRV))
	}
	if who == proxyRole || who == nobody && cfg.ProxyMode {
		return startProxy(cfg, o)
	}
	if err := refuseV2InV3(cfg); err != nil {
		return nil, err
	}
	s, err := start(forceOnce(cfg, log), o)
	if err == nil {
		noteForce(cfg, log)
		return s, nil
	}
	if errors.Is(err, discovery.ErrFull) && cfg.Discovery.FallBackToProxy {
		log.Info("discovery cluster full, falling back to proxy")
		return startProxy(cfg, o)
	}
	var failed *discovery.JoinError
	if errors.As(err, &failed) {
		explainDiscovery(cfg, log, err)
	}
	return nil, err
}

// notFirst says, in etcd's words, that the data directory had data of a member or a proxy.
func notFirst(who role, log *zap.Logger) {
	log.Info("the server is already initialized as " + string(who) + " before, starting as etcd " + string(who) + "...")
}

// roleOf looks at the names in a data directory: those of etcd 2, of etcd 2.0 (wal and snap without a directory
// around them), and those that a takeover leaves.
func roleOf(dir string, log *zap.Logger) (role, error) {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return nobody, nil // who opens it will say what to do
	case err != nil:
		return nobody, fmt.Errorf("%w: %w", raft.ErrDataDir, err)
	}
	found, strangers := map[role]bool{}, []string(nil)
	for _, e := range entries {
		switch datadir.KindOf(e.Name()) {
		case datadir.ProxyData:
			found[proxyRole] = true
		case datadir.MemberData:
			found[member] = true
		case datadir.Foreign:
			strangers = append(strangers, e.Name())
		}
	}
	if n := len(strangers); n > 0 {
		log.Warn("ignoring what does not belong in the data directory",
			zap.String("data-dir", dir), zap.Int("number", n), zap.Strings("names", strangers[:min(n, 10)]))
	}
	switch {
	case found[member] && found[proxyRole]:
		return nobody, fmt.Errorf("%w: invalid datadir. Both member and proxy directories exist in %s: "+
			"move away the one that is not to be started", raft.ErrDataDir, dir)
	case found[proxyRole]:
		return proxyRole, nil
	case found[member]:
		return member, nil
	}
	return nobody, nil
}
