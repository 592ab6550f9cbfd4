package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/host/datadir"
	"pando/internal/host/wait"
	"pando/internal/ports"
)

// supervisor is the Process that Start returns. It runs one stage at a time: a proxy, a member, or the
// wait for a repair or a disk. After a wait, or when a disk returns, the member starts from the beginning.
type supervisor struct {
	cfg     *config.Config
	options Options
	log     *zap.Logger

	life   context.Context // ends at Close
	end    context.CancelFunc
	failed chan struct{}
	wg     sync.WaitGroup

	// Start owns the rest, then watch, then Close.
	begin *bootstrap.Start // of the last member
	waits bool             // the stage is a wait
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
	s.waits = false
	s.begin, err = prepare(s.life, s.cfg, noRepair, s.log)
	if err == nil {
		stage, err = startPrepared(s.begin, s.options)
	}
	if err != nil {
		return s.after(cmp.Or(s.begin.CheckMounts(), err))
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
	switch next, again := ended.(startAgain); {
	case again:
		return s.start(next.noRepair)
	case errors.Is(ended, bootstrap.ErrDisksChanged):
		s.log.Warn("starting again: " + ended.Error())
		if err := s.begin.AwaitCalm(s.life); err != nil {
			return nil, err
		}
		return s.start("")
	case s.waits:
		return nil, ended
	case errors.Is(ended, datadir.ErrNotMounted) && s.cfg.Repair:
		s.log.Warn("this member serves no keys, and waits for its disk", zap.Error(ended))
		return s.await(nil, ended)
	}
	applicant, err := s.begin.Applicant(ended)
	if err != nil {
		return nil, err
	}
	return s.await(applicant, ended)
}

// await starts the stage in which a member has no open log. It watches its disks, and asks for a
// repair unless the applicant is nil.
func (s *supervisor) await(applicant *repair.Applicant, ended error) (Process, error) {
	p, err := newProcess(s.cfg, ports.Waiting, s.options)
	if err != nil {
		return nil, err
	}
	s.waits = true
	s.options.opening()
	p.onClose(func() {
		p.ports.ShutdownClients(p.drain)
		p.ports.ShutdownPeers(p.drain)
		p.ports.Close()
	})
	p.ports.ServeWaiting()
	p.ports.ServePeers(applicant)
	work := func(ctx context.Context) error {
		if applicant == nil {
			<-ctx.Done()
			return ctx.Err()
		}
		return s.ask(ctx, p, applicant, ended)
	}
	p.run(func(ctx context.Context) { p.fail(s.begin.WhileUnchanged(ctx, work)) })
	return p, nil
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
		return startAgain{}
	case r.Action == rules.Found, r.Action == rules.Legacy && a.Empty:
		s.log.Info("this member begins as without --repair: " + r.Reason)
		return startAgain{r.Reason}
	default:
		return fmt.Errorf("%w. --repair does not apply: %s", ended, r.Reason)
	}
}

// Failed implements Process.
func (s *supervisor) Failed() <-chan struct{} { return s.failed }

// Close implements Process.
func (s *supervisor) Close() error {
	failed := wait.Closed(s.failed)
	s.end()
	s.wg.Wait()
	_, again := s.err.(startAgain)
	if !failed && (again || errors.Is(s.err, bootstrap.ErrDisksChanged) || errors.Is(s.err, context.Canceled)) {
		return nil // the next start goes on
	}
	return s.err
}
