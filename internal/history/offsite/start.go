package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/backup"
	"pando/config"
	"pando/internal/cluster/peer"
	"pando/internal/cluster/start/ca"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/wait"
)

// OfMember is Open for a member's settings, which it checks. It returns nil without --backup-url.
func OfMember(cfg *config.Config) (*Bucket, error) {
	o := cfg.Offsite
	if o.URL == "" {
		return nil, nil
	}
	b, err := Open(o.URL, o.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("--backup-url: %w", err)
	}
	if b.chain != "" {
		return nil, errors.New("--backup-url names one chain: give its prefix. `pando restore` takes a chain's URL")
	}
	// A wrong clock and a forgotten flag must not stop a member that has data.
	_, empty := os.Stat(datadir.InMember(cfg.DataDir))
	if empty != nil && o.At.After(host.Now()) {
		return nil, fmt.Errorf("--restore %s is in the future", o.Restore)
	}
	return b, nil
}

// Cluster is how a member without data reaches the others. The authority is the newest chain's, or nil.
type Cluster interface {
	// Ask returns the replies of the members at the URLs that have data.
	Ask(ctx context.Context, a *ca.Authority, urls []string) ([]peer.Reply, error)
	// Join makes one attempt to join those members. If the error is a Waiting, another follows.
	Join(ctx context.Context, a *ca.Authority, running []peer.Reply) error
}

// Waiting is why a start looks again.
type Waiting string

// Error implements error.
func (w Waiting) Error() string { return string(w) }

// Start is the start of a member without data. Its caller watches the data directory, and ends the
// context if data appears.
type Start struct {
	Bucket *Bucket
	Config *config.Config
	Log    *zap.Logger

	seen       string // the bucket's newest objects
	quietSince time.Time
	answered   time.Time // when a member with data last did; it may only be restarting
}

// await repeats an attempt while there is something to wait for, and logs what that is.
func (s *Start) await(ctx context.Context, attempt func() error) error {
	var said string
	var saidAt time.Time
	for began := time.Now(); ; {
		err := attempt()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case isTemporary(err):
			err = fmt.Errorf("waiting for the bucket, which may have this cluster's backups: %w", err)
		case !errors.As(err, new(Waiting)):
			return fmt.Errorf("%s: %w", s.Bucket, err)
		}
		since := time.Since(saidAt)
		if since > time.Minute || err.Error() != said && since > 2*time.Second {
			said, saidAt = err.Error(), time.Now()
			s.Log.Warn(said, zap.Stringer("backup-url", s.Bucket))
		}
		wait.Sleep(ctx, min(time.Second/4+time.Since(began)/20, 5*time.Second))
	}
}

// MayBootstrap returns nil if the member may write the log of a new, empty cluster: the bucket has
// no chain, or late reports that this cluster is running already.
func (s *Start) MayBootstrap(ctx context.Context, late func(context.Context) bool) error {
	return s.await(ctx, func() error {
		if late(ctx) {
			return nil
		}
		cat := s.Bucket.look(ctx)
		c := cat.find(ctx, cat.all, func(c *chain) bool { return !c.empty() })
		if c == nil || cat.failure != nil || late(ctx) { // the others may have begun that chain just now
			return cat.failure
		}
		return fmt.Errorf("a new, empty cluster would begin in %s, but the bucket has the backups of an "+
			"earlier one (%s). If its disk is not mounted, mount it. If it still runs, join it. To bring it "+
			"back, start on empty directories with --restore latest. To begin anew, give --backup-url "+
			"another prefix", s.Config.DataDir, c.name)
	})
}

// Restore carries out --restore. When it returns nil, the member has joined, or its directory has a
// backup as after `pando restore`. listed are the peer URLs of the others in --initial-cluster.
func (s *Start) Restore(ctx context.Context, cluster Cluster, listed []string) error {
	return s.await(ctx, func() error {
		found, err := s.decide(ctx, cluster, listed)
		if found == nil {
			return err
		}
		seen := s.seen
		state, err := s.Bucket.restore(ctx, backup.Restore{DataDir: s.Config.DataDir}, func(scratch string) (*State, error) {
			found.scratch = scratch
			s.Log.Info("downloading and replaying the backups", zap.Stringer("backup-url", s.Bucket))
			state, err := found.fetch(ctx, s.Config.Offsite.At)
			if err != nil && len(found.among) < len(found.all) {
				return nil, fmt.Errorf("%w (in the newest timeline: `pando restore URL --at TIME` reaches the older ones)", err)
			}
			if err != nil {
				return nil, err
			}
			// The replay may have taken minutes.
			if _, err := s.decide(ctx, onlyAsking{cluster}, listed); err != nil || s.seen != seen {
				return nil, cmp.Or[error](err, Waiting("the bucket has changed during the restore, starting over"))
			}
			return state, nil
		})
		if err == nil {
			s.logRestored(state)
		}
		return err
	})
}

// onlyAsking leaves a join to the next attempt.
type onlyAsking struct{ Cluster }

func (onlyAsking) Join(_ context.Context, _ *ca.Authority, running []peer.Reply) error {
	return Waiting("the member at " + running[0].At + " has come up with data meanwhile, so this one joins it")
}

func (s *Start) logRestored(state *State) {
	s.Log.Info("restored from the bucket", zap.String("chain", state.Chain),
		zap.String("time-reached", state.Time.Format(time.RFC3339Nano)))
	s.Log.Warn(backup.AccessWarning)
	if state.Warning != "" {
		s.Log.Warn(state.Warning)
	}
}

// decide returns where to search if the member may restore now. Without that and without an error,
// it has joined.
func (s *Start) decide(ctx context.Context, cluster Cluster, listed []string) (*search, error) {
	if found, err := s.joinAny(ctx, cluster, nil, listed); found || err != nil { // that needs no bucket
		return nil, err
	}
	_ = s.Bucket.loadKeys() // the keys that were read before may still do
	cat := s.Bucket.look(ctx)
	v, err := cat.survey(ctx)
	if err := cmp.Or(cat.failure, err); err != nil {
		return nil, err
	}
	authority, err := v.about.authority()
	if err != nil {
		return nil, err
	}
	if authority != nil && !s.Config.SelfManaged() {
		return nil, errors.New("the backups are of a cluster that was made with --init: " +
			"restore it with --init on one machine, and --join on the others")
	}
	quiet := s.quietFor(v)
	if found, err := s.joinAny(ctx, cluster, authority, v.peerURLs()); found || err != nil {
		return nil, err
	}
	switch flag, enough := s.Config.Offsite.Restore, 3*v.about.Every; {
	case s.Config.SelfManaged() && !s.Config.Enrollment.Init:
		return nil, Waiting(fmt.Sprintf("waiting for the cluster to answer at %s, or for the member "+
			"with --init to restore it", strings.Join(v.peerURLs(), ", ")))
	case flag == v.about.Restore:
		return nil, Waiting(fmt.Sprintf("waiting for the data in %s, or for the other members: the cluster "+
			"was already running with this value of --restore, so the flag may have been forgotten. If a disk is "+
			"not mounted, mount it. If all data is lost, start with --restore %s",
			s.Config.DataDir, max(v.newest.end.Until, v.about.Until)))
	case quiet < enough:
		return nil, Waiting(fmt.Sprintf("waiting until the chain %s has been quiet for %s: its cluster may "+
			"still run at %s", v.newest.name, enough, strings.Join(v.peerURLs(), ", ")))
	}
	return &search{catalog: cat, among: timeline(cat.all, v.newest.mark)}, nil
}

// joinAny reports whether a member at one of the URLs has data, and tries to join it.
func (s *Start) joinAny(ctx context.Context, cluster Cluster, a *ca.Authority, urls []string) (bool, error) {
	running, err := cluster.Ask(ctx, a, urls)
	if len(running) == 0 {
		return false, cmp.Or(err, ctx.Err())
	}
	s.answered = time.Now()
	return true, cluster.Join(ctx, a, running)
}

// survey is the newest part of a bucket.
type survey struct {
	newest *chain   // among those that count
	about  *about   // the newest one of that timeline that can be read
	recent []*chain // from the highest chain to the chain of that about
}

func (cat *catalog) survey(ctx context.Context) (survey, error) {
	newest := cat.find(ctx, cat.all, counts)
	if newest == nil {
		return survey{}, errNoBackup
	}
	if err := cat.checkOneWriter(ctx, cat.all); err != nil {
		return survey{}, err
	}
	readable := cat.find(ctx, timeline(cat.all, newest.mark), func(c *chain) bool { return c.counts && c.about != nil })
	if readable == nil || errors.Is(newest.flaw, errLaterFormat) {
		return survey{}, newest.flaw
	}
	return survey{newest, readable.about, cat.all[:slices.Index(cat.all, readable)+1]}, nil
}

func (v survey) peerURLs() (urls []string) {
	for _, c := range v.recent {
		for _, m := range c.end.Members {
			urls = append(urls, m.PeerURLs...)
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// quietFor returns how long no object has arrived and no member has answered. For the time before
// its first look, it believes only what both the store's clock and this machine's say.
func (s *Start) quietFor(v survey) time.Duration {
	seen, age := "", time.Duration(math.MaxInt64)
	for _, c := range v.recent {
		seen += fmt.Sprintln(c.name, c.hasBase, len(c.logs), len(c.signs))
		age = min(age, c.age, host.Now().Sub(c.end.Until.time()))
	}
	if s.seen != "" || age < 0 {
		age = 0
	}
	if seen != s.seen {
		s.seen, s.quietSince = seen, time.Now().Add(-age)
	}
	return min(time.Since(s.quietSince), time.Since(s.answered))
}
