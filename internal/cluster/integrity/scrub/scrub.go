// Package scrub finds damage in a member's files while the member still has a sound state in memory,
// and writes those files anew. It reads what the next start would need: the newest snapshot, the log
// after it, and the v3 database.
//
// Removed files do not wait for a scrub: the keeper looks for them when inotify reports a removal,
// each second, and at a stop.
//
// A v3 database is its own memory. If the damage shows there, nothing on this member can heal it:
// the scrub only reports it, and package consistency keeps it from being served.
package scrub

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/member"
	"pando/internal/wait"
	"pando/store"
)

const (
	// firstRetry is the pause after a scrub that has not reached its end. It doubles each time.
	firstRetry = 10 * time.Second
	// restFactor is how many times as long as reading has taken the member rests, at least.
	restFactor = 4
)

// Scrubber scrubs one member.
type Scrubber struct {
	member        *member.Member
	damageChanged func()
	log, database part
	keeper        *keeper
	completed     atomic.Int64 // Unix milliseconds
}

// part is files that are read, and written anew, together.
type part struct {
	name          string
	read, rewrite func(context.Context) error
	lost          func() error // damage that rewrite cannot heal

	logger           *zap.Logger
	damaged, missing atomic.Bool // what the scrub has found, and what the keeper has
	healed           atomic.Uint64
}

func (p *part) noteFound(state *atomic.Bool, err error) {
	known := state.Swap(true)
	if !known && !errors.Is(err, datadir.ErrDisplaced) { // the keeper reports that, and it is no damage
		p.logger.Error("the scrub has found a damaged file: keep this member running until it is healed", zap.Error(err))
	}
}

func (p *part) noteHealed(state *atomic.Bool) {
	if state.Swap(false) {
		p.healed.Add(1)
		p.logger.Warn("healed the damage with new files: check the disk", zap.String("part", p.name))
	}
}

// New adds the metrics. Run has to follow. It calls damageChanged after the v3 database's
// Damage has changed. leaving reports whether the member is about to start again on a late disk:
// then it is no error that its files are hidden.
func New(m *member.Member, damageChanged func(), leaving func() bool) *Scrubber {
	advance := func(ctx context.Context) error {
		_, err := m.Do(ctx, store.Command{Method: store.MethodSync}) // at a time before every expiration
		return err
	}
	db := m.Database()
	s := &Scrubber{
		member: m, damageChanged: damageChanged,
		log: part{
			name: "log", logger: m.Log, read: m.Scrub, lost: func() error { return nil },
			rewrite: func(ctx context.Context) error { return m.Rewrite(ctx, advance) },
		},
		database: part{name: "database", logger: m.Log, read: db.Scrub, rewrite: db.Rewrite, lost: db.Damage},
	}
	s.keeper = newKeeper(m, &s.log, &s.database, leaving)
	m.Metrics.ShowScrubs(func(show func(part string, damaged bool, healed uint64)) time.Time {
		for _, p := range []*part{&s.log, &s.database} {
			show(p.name, p.damaged.Load() || p.missing.Load() || p.lost() != nil, p.healed.Load())
		}
		return time.UnixMilli(s.completed.Load())
	})
	return s
}

// Findings reports whether files are missing from the data directory, and whether any are damaged.
func (s *Scrubber) Findings() (missing, damaged bool) {
	return s.keeper.missing(), s.log.damaged.Load() || s.database.damaged.Load() || s.database.lost() != nil
}

// Run scrubs until ctx ends. Its error says that the next start will not find the member's files.
func (s *Scrubber) Run(ctx context.Context) (err error) {
	defer s.keeper.close()
	if !wait.For(ctx, s.member.Ready()) {
		return nil
	}
	var running sync.WaitGroup
	running.Go(func() { s.report(ctx) })
	if s.member.Config.ScrubEvery() > 0 {
		running.Go(func() { s.repeat(ctx) })
		err = s.keeper.run(ctx)
	}
	running.Wait() // not deferred: a panic would wait for the end of ctx
	return err
}

// repeat begins with a pause, because the start has read everything.
func (s *Scrubber) repeat(ctx context.Context) {
	every := s.member.Config.ScrubEvery()
	for pause, retry := every, firstRetry; wait.Sleep(ctx, pause); {
		began := time.Now()
		err := errors.Join(s.scrub(ctx, &s.log), s.scrub(ctx, &s.database))
		if err == nil {
			s.completed.Store(time.Now().UnixMilli())
			s.member.Log.Debug("scrubbed the data directory", zap.Duration("took", time.Since(began)))
			pause, retry = max(every, restFactor*time.Since(began)), firstRetry
		} else if ctx.Err() == nil {
			s.member.Log.Warn("cannot complete the scrub, will retry", zap.Error(err))
			pause = min(every, retry)
			retry = 2 * pause
		}
	}
}

// scrub returns nil if another attempt would change nothing.
func (s *Scrubber) scrub(ctx context.Context, p *part) error {
	if s.keeper.missing() {
		return datadir.ErrNotInPlace
	}
	if s.member.Status().DiskFull && p == &s.database {
		return errors.New("the disk is full") // a commit may be waiting for room
	}
	err := p.read(ctx)
	if errors.Is(err, datadir.ErrDamaged) && p.lost() == nil { // the file may be gone, or somebody else's
		if err := s.keeper.keep(); err != nil {
			return err
		}
		err = p.read(ctx)
	}
	if errors.Is(err, datadir.ErrDamaged) && p.lost() == nil {
		p.noteFound(&p.damaged, err)
		if err = p.rewrite(ctx); err == nil {
			err = p.read(ctx)
		}
	}
	if p.lost() != nil {
		return nil
	}
	if err == nil {
		p.noteHealed(&p.damaged)
	}
	return err
}

// report passes on what a start, a scrub or a backup finds in the v3 database.
func (s *Scrubber) report(ctx context.Context) {
	for db := s.member.Database(); wait.For(ctx, db.DamageChanged()); {
		s.damageChanged()
		if err := db.Damage(); err != nil {
			s.member.Log.Error("alarm CORRUPT: this member serves no v3 keys and makes no backups", zap.Error(err))
		}
	}
}
