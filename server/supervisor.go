package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/api/ports"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/wait"
)

// supervisor is the Process that Start returns. It runs one stage at a time: a proxy, a member, or the
// wait for a repair or a disk.
type supervisor struct {
	cfg     *config.Config
	options Options
	log     *zap.Logger

	life    context.Context // ends at Close
	end     context.CancelFunc
	started func()        // lets Start return
	done    chan struct{} // closed when run has returned err
	err     error

	// run owns the rest.
	begin    *bootstrap.Start // the current attempt
	noRepair string           // see bootstrap.Prepare; it counts for the next attempt only
}

// errStartAgain ends a wait that has made the directory ready for the next attempt.
var errStartAgain = errors.New("the member starts again")

// run starts the member from the beginning, until it is stopped or has an error that no wait fixes.
func (s *supervisor) run() error {
	for s.life.Err() == nil {
		err := s.runMember()
		if s.life.Err() == nil && !errors.Is(err, bootstrap.ErrDisksChanged) {
			err = s.awaitFix(err)
		}
		if errors.Is(err, bootstrap.ErrDisksChanged) { // from the member, or from its wait
			s.log.Warn("starting again: " + err.Error())
			err = cmp.Or(s.begin.AwaitCalm(s.life), errStartAgain)
		}
		s.begin.Close()
		interrupted := s.life.Err() != nil && errors.Is(err, context.Canceled)
		if err != errStartAgain && !interrupted {
			return err
		}
	}
	return nil
}

// runMember starts the member or the proxy, and returns why it has ended.
func (s *supervisor) runMember() (err error) {
	s.begin, err = bootstrap.Prepare(s.life, s.noRepair, enroll.Setup{
		Config: s.cfg, Disk: host.FS(), Network: s.options.Network, Logger: s.log,
		Hosts:      func() []string { return ports.Hosts(s.cfg) },
		PeerClient: func() (*http.Client, error) { return ports.EarlyPeerClient(s.cfg, s.options.Network, joinTimeout) },
		CanServe:   func() error { return ports.Check(s.cfg, s.options.Network) },
	})
	s.noRepair = ""
	var stage Process
	if err == nil {
		stage, err = startPrepared(s.begin, s.options)
	}
	if err != nil {
		return cmp.Or(s.begin.CheckMounts(), err)
	}
	return s.runStage(stage)
}

func (s *supervisor) runStage(stage Process) error {
	s.started()
	wait.For(s.life, stage.Failed())
	return stage.Close()
}

// awaitFix answers on the ports of a member that has ended, while it waits for its disk or asks for a
// repair. If neither would help, it returns the member's error.
func (s *supervisor) awaitFix(ended error) error {
	applicant, err := s.begin.Applicant(ended)
	if errors.Is(err, datadir.ErrNotMounted) && s.cfg.Repair {
		s.log.Warn("this member serves no keys, and waits for its disk", zap.Error(err))
	} else if err != nil {
		return err
	}
	p, err := newProcess(s.cfg, ports.Waiting, s.options)
	if err != nil {
		return err
	}
	s.options.Opening()
	p.onClose(func() {
		p.ports.ShutdownClients(p.drain)
		p.ports.ShutdownPeers(p.drain)
		p.ports.Close()
	})
	p.ports.ServeWaiting()
	p.ports.ServePeers(applicant)
	p.run(func(ctx context.Context) { // a repair that begins soon counts as part of the start
		if wait.Sleep(ctx, leaderPatience*s.cfg.Election) {
			s.options.Started()
		}
	})
	work := func(ctx context.Context) error {
		if applicant == nil { // it waits for its disk
			<-ctx.Done()
			return ctx.Err()
		}
		return s.ask(ctx, p, applicant, ended)
	}
	p.run(func(ctx context.Context) { p.fail(s.begin.WhileUnchanged(ctx, work)) })
	return s.runStage(p)
}

// ask asks for a repair, and returns what ends the wait.
func (s *supervisor) ask(ctx context.Context, p *process, a *repair.Applicant, ended error) error {
	if !a.Empty {
		s.log.Warn("asking the cluster to repair this member: follow no other advice unless that fails",
			zap.String("cause", string(a.Cause)), zap.NamedError("found", a.Cause.Finding(ended)))
	}
	switch r, err := a.Run(ctx, p.peerClient(s.cfg)); {
	case err != nil:
		return err
	case r.Action == rules.Replace:
		return errStartAgain
	case r.Action == rules.Found, r.Action == rules.WithoutRepair && a.Empty:
		s.log.Info("this member begins as without --repair: " + r.Reason)
		s.noRepair = r.Reason
		return errStartAgain
	default:
		return fmt.Errorf("%w. --repair does not apply: %s", ended, r.Reason)
	}
}

// Failed implements Process.
func (s *supervisor) Failed() <-chan struct{} { return s.done }

// Close implements Process.
func (s *supervisor) Close() error {
	s.end()
	<-s.done
	return s.err
}
