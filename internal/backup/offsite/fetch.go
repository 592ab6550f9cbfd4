package offsite

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pando/internal/backup"
	"pando/internal/host"
)

// latest stands for the end of a chain.
const latest micros = math.MaxInt64

// State is a state of the cluster, as a file of `pando backup`.
type State struct {
	File  string
	Chain string
	Time  time.Time // the cluster had this state then
	// Warning says which other chain may have later writes, or is "".
	Warning string

	about   *about
	last    point
	hasV3   bool
	catalog *catalog
}

// String names the time and the chain.
func (s *State) String() string {
	return fmt.Sprintf("the state of %s, from the chain %s", s.Time.Format(time.RFC3339Nano), s.Chain)
}

// Fetch replays the state at a time, or the latest state for the zero time. It searches all
// timelines. The caller removes the directory scratch, which has the file.
func (b *Bucket) Fetch(ctx context.Context, at time.Time, scratch string) (*State, error) {
	if at.After(host.Now()) {
		return nil, fmt.Errorf("%s is in the future", at.Format(time.RFC3339))
	}
	cat := b.look(ctx)
	return search{cat, b.named(cat.all), scratch}.fetch(ctx, at)
}

// search looks for a state among some chains.
type search struct {
	*catalog
	among   []*chain
	scratch string
}

func (s search) fetch(ctx context.Context, at time.Time) (state *State, err error) {
	newest := s.find(ctx, s.among, counts)
	switch {
	case newest == nil:
		err = errNoBackup
	case at.IsZero():
		state, err = s.fetchLatest(ctx, newest)
	default:
		state, err = s.fetchAt(ctx, micros(at.UnixMicro()))
	}
	return state, cmp.Or(s.failure, err)
}

func (c *chain) beginsBy(at micros) bool { return c.about != nil && c.about.Last.Time <= at }

// checkOneTimeline fails if two clusters have a state for a time.
func (s search) checkOneTimeline(ctx context.Context, at micros) error {
	covers := func(c *chain) bool { return c.hasBase && c.beginsBy(at) && at <= c.end.Until }
	one := s.find(ctx, s.among, covers)
	if one == nil {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(s.among), func(c *chain) bool { return c.mark == one.mark })
	other := s.find(ctx, others, covers)
	if other == nil {
		return nil
	}
	return fmt.Errorf("two timelines cover %s: add /%s or /%s to the path of the URL, and give that "+
		"to `pando restore`", at, one.name, other.name)
}

// fetchAt reads all chains only if the chains around the time do not have the state.
func (s search) fetchAt(ctx context.Context, at micros) (*State, error) {
	near := s
	near.among = s.around(ctx, s.among, at)
	if err := near.checkOneTimeline(ctx, at); err != nil {
		return nil, err
	}
	state, err := near.replayFirst(ctx, at)
	if err != nil && len(near.among) < len(s.among) {
		s.loadAll(ctx, s.among)
		if err := s.checkOneTimeline(ctx, at); err != nil {
			return nil, err
		}
		state, err = s.replayFirst(ctx, at)
	}
	if err != nil {
		return nil, s.withNearest(ctx, at, err)
	}
	return state, nil
}

// replayFirst returns the state from the newest chain that can be replayed to a time.
func (s search) replayFirst(ctx context.Context, at micros) (*State, error) {
	var broken, unreadable error
	for _, c := range s.among {
		s.load(ctx, c)
		if c.counts && c.about == nil {
			unreadable = cmp.Or(unreadable, fmt.Errorf("no readable chain covers %s: %w", at, c.flaw))
		}
		if !c.counts || !c.beginsBy(at) || c.flaw == nil && c.end.Until < at {
			continue
		}
		state, _, err := s.replay(ctx, c, at)
		if err == nil {
			return state, nil
		}
		broken = cmp.Or(broken, err)
	}
	return nil, cmp.Or(broken, unreadable, fmt.Errorf("no chain covers %s", at))
}

func (s search) fetchLatest(ctx context.Context, newest *chain) (*State, error) {
	if err := s.checkOneWriter(ctx, s.among); err != nil {
		return nil, err
	}
	state, _, err := s.replay(ctx, newest, latest)
	if err != nil {
		return nil, s.withNearest(ctx, latest, err)
	}
	if later := s.all[0]; later.end.Until > newest.end.Until && s.chain == "" {
		state.Warning = fmt.Sprintf("the later chain %s has no base, so it does not count: "+
			"any writes from %s to %s are not in the bucket", later.name, newest.end.Until, later.end.Until)
	}
	other := s.find(ctx, s.all, func(c *chain) bool { return c.counts && c != newest })
	if other != nil && other.mark != newest.mark && other.end.Until > newest.about.Until && s.chain == "" {
		state.Warning = "two clusters have written at the same time: this state lacks the writes in " + other.name
	}
	return state, nil
}

// withNearest adds to a refusal the nearest earlier and later time for which a replay succeeds.
func (s search) withNearest(ctx context.Context, at micros, refusal error) error {
	var before, after micros
	s.find(ctx, s.among, func(c *chain) bool {
		if c.hasBase && c.beginsBy(at) {
			_, before, _ = s.replay(ctx, c, at)
		}
		return before != 0
	})
	for _, c := range slices.Backward(s.among) {
		if after == 0 && c.hasBase && c.about != nil && !c.beginsBy(at) {
			_, after, _ = s.replay(ctx, c, c.about.Last.Time)
		}
	}
	switch {
	case before != 0 && after != 0:
		return fmt.Errorf("%w. The nearest times that work are %s and %s", refusal, before, after)
	case before != 0 || after != 0:
		return fmt.Errorf("%w. The nearest time that works is %s", refusal, cmp.Or(before, after))
	}
	return fmt.Errorf("%w. No other time works either", refusal)
}

// replay takes a chain to a time. After an error, reached is the last time that works, or 0.
func (s search) replay(ctx context.Context, c *chain, at micros) (_ *State, reached micros, err error) {
	if c.about == nil {
		return nil, 0, c.flaw
	}
	dir := filepath.Join(s.scratch, "replay")
	defer os.RemoveAll(dir)
	file := filepath.Join(s.scratch, "state.snap")
	r, err := s.openBase(ctx, c, file, dir)
	if err != nil {
		return nil, 0, err
	}
	defer r.Close()
	reached = c.about.Until
	for _, name := range c.logs {
		if reached >= at {
			break
		}
		next := logName(r.Position().Index + 1)
		if name < next {
			return nil, reached, fmt.Errorf("%s/%s: the object is misplaced", c.name, name)
		}
		var head logHead
		apply := func(in *bufio.Reader) error { return applyLog(r, in, &head, at) }
		if err := s.read(ctx, c.name+"/"+next, apply); err != nil {
			return nil, reached, err
		}
		reached = head.Until
	}
	if reached < at { // a sign of life may follow the log, and reveals the loss of its last objects
		if c.end.Last.Entry > r.Position().Index {
			return nil, reached, fmt.Errorf("%s/%s: %w", c.name, logName(r.Position().Index+1), errMissing)
		}
		reached = max(reached, c.end.Until)
	}
	if reached < at && at != latest {
		return nil, reached, fmt.Errorf("no chain covers %s", at)
	}
	reached = min(reached, at)
	state := &State{File: file, Chain: c.name, Time: reached.time(), about: c.about, catalog: s.catalog}
	state.last.Index, state.last.Revision = r.Reached()
	state.last.Entry, state.hasV3 = r.Position().Index, r.HasV3()
	if state.last.Entry != c.about.Last.Entry {
		err = writeFile(file, r.Save)
	}
	if err != nil {
		return nil, 0, err
	}
	return state, reached, nil
}

// openBase downloads the base of a chain to a file, and loads it.
func (s search) openBase(ctx context.Context, c *chain, file, dir string) (*backup.Replay, error) {
	name := c.name + "/" + baseName
	err := s.read(ctx, name, func(in *bufio.Reader) error {
		return writeFile(file, func(w io.Writer) error {
			_, err := in.WriteTo(w)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	r, err := backup.OpenReplay(file, dir)
	if err == nil && r.Position() != c.about.Last.position() {
		err = errors.Join(errors.New("it is not the backup that "+aboutName+" describes"), r.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

// applyLog applies a log object up to a time, and checks each point. It skips the entries that an
// earlier attempt has applied.
func applyLog(r *backup.Replay, in *bufio.Reader, head *logHead, at micros) error {
	if err := readHead(in, head); err != nil {
		return err
	}
	for _, p := range head.Points {
		if p.Time > at || p.Entry < r.Position().Index {
			continue
		}
		for r.Position().Index < p.Entry {
			e, err := readEntry(in)
			if err == nil && e.Index > r.Position().Index {
				err = r.Apply(e)
			}
			if err != nil {
				return err
			}
		}
		if index, revision := r.Reached(); index != p.Index || revision != p.Revision {
			return fmt.Errorf("the replay reaches index %d and revision %d, but the leader had %d and %d",
				index, revision, p.Index, p.Revision)
		}
	}
	return nil
}
