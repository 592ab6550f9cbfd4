package server

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/bootstrap"
	"pando/internal/cluster/repair"
	"pando/internal/cluster/repair/rules"
	"pando/internal/host/wait"
	"pando/internal/ports"
)

// supervisor is the Process that Start returns. It runs one stage at a time: a proxy, a member, or the
// wait for a repair. A member that ends with damage is followed by that wait, and then by a new member.
type supervisor struct {
	cfg     *config.Config
	options Options
	log     *zap.Logger

	life   context.Context // ends at Close
	end    context.CancelFunc
	failed chan struct{}
	wg     sync.WaitGroup

	// Start owns the rest, then watch, then Close.
	begin *bootstrap.Start // of the last member; nil once that has been judged
	err   error
}

// startAgain ends a wait after which the member starts again. For noRepair, see bootstrap.Machine.
type startAgain struct{ noRepair string }

func (startAgain) Error() string { return "the member starts again" }

func supervise(cfg *config.Config, o Options) (Process, error) {
	s := &supervisor{cfg: cfg, options: o, log: o.Logger.Named(logServer), failed: make(chan struct{})}
	s.life, s.end = context.WithCancel(context.Background())
	var settled sync.Once
	s.options.Opening = sync.OnceFunc(o.opening)
	s.options.Settled = func(urls []string, first bool) { settled.Do(func() { o.settled(urls, first) }) }
	stage, err := s.start("")
	if err != nil {
		s.end()
		return nil, err
	}
	s.wg.Go(func() { s.watch(stage) })
	return s, nil
}

// start starts what the directory has, or the wait for its repair.
func (s *supervisor) start(noRepair string) (stage Process, err error) {
	s.begin, err = prepare(s.life, s.cfg, noRepair, s.log)
	if err == nil {
		stage, err = startPrepared(s.begin, s.options)
	}
	if err != nil {
		return s.after(err)
	}
	return stage, nil
}

func (s *supervisor) watch(stage Process) {
	for wait.For(s.life, stage.Failed()) {
		if stage, s.err = s.after(stage.Close()); s.err != nil {
			close(s.failed)
			return
		}
	}
	s.err = stage.Close()
}

// after returns the stage that follows one which has ended, or why there is none.
func (s *supervisor) after(ended error) (Process, error) {
	if again, ok := ended.(startAgain); ok {
		return s.start(again.noRepair)
	}
	if s.begin == nil {
		return nil, ended
	}
	applicant, err := s.begin.Applicant(ended)
	if s.begin = nil; err != nil {
		return nil, err
	}
	return s.awaitRepair(applicant, ended)
}

// awaitRepair starts the stage in which a member without an open log asks the others.
func (s *supervisor) awaitRepair(applicant *repair.Applicant, ended error) (Process, error) {
	p, err := newProcess(s.cfg, ports.Waiting, s.options)
	if err != nil {
		return nil, err
	}
	if !applicant.Empty {
		found := applicant.Cause.Finding(ended)
		s.log.Warn("asking the cluster to repair this member", zap.String("cause", string(applicant.Cause)), zap.String("found", found))
	}
	s.options.opening()
	p.onClose(func() {
		p.ports.ShutdownClients(p.drain)
		p.ports.ShutdownPeers(p.drain)
		p.ports.Close()
	})
	p.ports.ServeWaiting()
	p.ports.ServePeers(applicant)
	p.run(func(ctx context.Context) {
		switch r, err := applicant.Run(ctx, p.peerClient(s.cfg)); {
		case err != nil:
			p.fail(err)
		case r.Action == rules.Replace:
			p.fail(startAgain{})
		case r.Action == rules.Found, r.Action == rules.Legacy && applicant.Empty:
			s.log.Info("this member begins as without --repair: " + r.Reason)
			p.fail(startAgain{r.Reason})
		default:
			p.fail(fmt.Errorf("%w. --repair does not apply: %s", ended, r.Reason))
		}
	})
	return p, nil
}

// Failed implements Process.
func (s *supervisor) Failed() <-chan struct{} { return s.failed }

// Close implements Process.
func (s *supervisor) Close() error {
	failed := wait.Closed(s.failed)
	s.end()
	s.wg.Wait()
	if _, again := s.err.(startAgain); !failed && (again || errors.Is(s.err, context.Canceled)) {
		return nil // the next start goes on
	}
	return s.err
}
