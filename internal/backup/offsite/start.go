package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/backup"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
	"pando/internal/wait"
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
	Join(ctx context.Context, running *Running) error
}

// Running is a cluster that answers with data.
type Running struct {
	Replies   []peer.Reply
	Authority *ca.Authority
	// JustRestored says that the cluster takes new machines on a certificate of the bucket's CA.
	JustRestored bool
}

// DrillAdvice is for a start with --restore that finds its cluster alive.
const DrillAdvice = "For a drill, run `pando restore URL --backup-key FILE --data-dir DIR`, and start " +
	"that directory without --backup-url and --restore: see docs/backup.md"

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

	seen       string // the bucket's newest objects; "" makes the watch begin again
	quietSince time.Time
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
		v, running, err := s.decide(ctx, cluster, listed)
		switch {
		case err != nil:
			return err
		case running != nil:
			return cluster.Join(ctx, running)
		}
		r := backup.Restore{DataDir: s.Config.DataDir}
		state, err := s.Bucket.restore(ctx, r, func(scratch string) (*State, error) {
			state, err := s.fetch(ctx, v, scratch)
			if err != nil {
				return nil, err
			}
			_, running, err := s.decide(ctx, cluster, listed) // the replay may have taken minutes
			if running != nil {
				err = Waiting("the member at " + running.Replies[0].At + " has come up with data meanwhile")
			}
			return state, err
		})
		if err == nil {
			s.logRestored(state)
		}
		return err
	})
}

// fetch finds a time in an older timeline only at a second attempt, that is, if the newest timeline
// began with another value of --restore. Otherwise that time may be a forgotten flag.
func (s *Start) fetch(ctx context.Context, v *survey, scratch string) (*State, error) {
	s.Log.Info("downloading and replaying the backups", zap.Stringer("backup-url", s.Bucket))
	flag := s.Config.Offsite
	among := timeline(v.all, v.newest.mark)
	if !flag.At.IsZero() && len(among) < len(v.all) {
		earlier := cmp.Or(v.about.Restore, v.first(ctx).about.Restore)
		if earlier != "" && earlier != flag.Restore {
			among = v.all
		}
	}
	state, err := search{v.catalog, among, scratch}.fetch(ctx, flag.At)
	if err != nil && len(among) < len(v.all) {
		err = fmt.Errorf("%w (in the newest timeline: `pando restore URL --at TIME` reaches the older ones)", err)
	}
	return state, err
}

func (s *Start) logRestored(state *State) {
	s.Log.Info("restored from the bucket", zap.String("chain", state.Chain),
		zap.String("time-reached", state.Time.Format(time.RFC3339Nano)))
	s.Log.Warn(backup.AccessWarning)
	if state.Warning != "" {
		s.Log.Warn(state.Warning)
	}
}

// decide returns a survey if the member may restore now, or the cluster that runs, or an error.
func (s *Start) decide(ctx context.Context, cluster Cluster, listed []string) (*survey, *Running, error) {
	if running, err := s.ask(ctx, cluster, nil, listed); running != nil || err != nil {
		return nil, running, err // that needs no bucket
	}
	_ = s.Bucket.loadKeys() // the keys that were read before may still do
	v, err := s.Bucket.survey(ctx)
	if err != nil {
		s.seen = "" // a store that fails takes no signs of life either
		return nil, nil, err
	}
	authority, err := v.about.authority()
	if err != nil {
		return nil, nil, err
	}
	if authority != nil && !s.Config.SelfManaged() {
		return nil, nil, errors.New("the backups are of a cluster that was made with --init: " +
			"restore it with --init on one machine, and --join on the others")
	}
	quiet := s.quietFor(v)
	running, err := s.ask(ctx, cluster, authority, v.peerURLs())
	if running != nil {
		running.JustRestored = v.justRestored(running.Replies)
	}
	if running != nil || err != nil {
		return nil, running, err
	}
	if err := s.checkLost(v, quiet); err != nil {
		return nil, nil, err
	}
	return v, nil, nil
}

// checkLost returns a Waiting unless this member may take a cluster that does not answer for lost.
func (s *Start) checkLost(v *survey, quiet time.Duration) error {
	urls := strings.Join(v.peerURLs(), ", ")
	switch {
	case s.Config.SelfManaged() && !s.Config.Enrollment.Init:
		return Waiting(fmt.Sprintf("waiting for the cluster to answer at %s, or for the member "+
			"with --init to restore it. %s", urls, DrillAdvice))
	case quiet < v.watchTime():
		return Waiting(fmt.Sprintf("waiting until the chain %s has been quiet for %s: its cluster may "+
			"still run at %s. %s", v.newest.name, v.watchTime(), urls, DrillAdvice))
	case s.Config.Offsite.Restore == v.about.Restore:
		return Waiting(fmt.Sprintf("waiting for the data in %s, or for the other members: the cluster "+
			"was already running with this value of --restore, so the flag may have been forgotten. If a disk is "+
			"not mounted, mount it. If all data is lost, start with --restore %s",
			s.Config.DataDir, max(v.newest.end.Until, v.about.Until)))
	}
	return nil
}

// ask returns nil if no member at the URLs has data.
func (s *Start) ask(ctx context.Context, cluster Cluster, a *ca.Authority, urls []string) (*Running, error) {
	replies, err := cluster.Ask(ctx, a, urls)
	if len(replies) == 0 {
		return nil, cmp.Or(err, ctx.Err())
	}
	s.seen = "" // if the member falls silent, it may only be restarting
	return &Running{Replies: replies, Authority: a}, nil
}

// quietFor returns how long this start has seen no new object, no member and no failure of the store.
func (s *Start) quietFor(v *survey) time.Duration {
	seen := ""
	for _, c := range v.recent {
		seen += fmt.Sprintln(c.name, c.hasBase, len(c.logs), len(c.signs))
	}
	if seen != s.seen {
		s.seen, s.quietSince = seen, time.Now()
	}
	return time.Since(s.quietSince)
}
