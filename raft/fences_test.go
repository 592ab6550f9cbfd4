package raft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// startFenced starts members of a level, for whom commands that begin with "fence" are fences.
func startFenced(t *testing.T, level int) *cluster {
	c := startTuned(t, func(_ uint64, cfg *Config) {
		cfg.IsFence = func(data []byte) bool { return bytes.HasPrefix(data[8:], []byte("fence")) }
	})
	for _, r := range c.rigs {
		r.sm.levels.Store(&Levels{1: level, 2: level, 3: level})
	}
	c.rigs[c.leader()].mustPropose("first")
	c.equal(1)
	synctest.Wait()
	return c
}

func (r *rig) proposeAsOf(index uint64, text string) error {
	id := r.ids.Next()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	_, err := r.node.AsOf(index).ProposeTimed(ctx, id, command(id, text), 0, new(Timing))
	return err
}

func TestALaggingMemberIsOvertaken(t *testing.T) {
	// An older leader appends the proposal, so its caller must not hear that it may repeat it.
	for level, want := range map[int]error{levelChecked: ErrOvertaken, levelChecked - 1: nil} {
		synctest.Test(t, func(t *testing.T) {
			c := startFenced(t, level)
			lead, lagging := c.rigs[c.leader()], c.aFollower()
			c.net.drop(func(m *raftpb.Message) bool { return m.GetTo() == lagging })
			lead.mustPropose("fence")
			r, ended := c.rigs[lagging], make(chan error)
			go func() { ended <- r.proposeAsOf(r.node.Status().Applied, "stale") }()
			synctest.Wait()
			c.net.drop(nil)
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("level %d: %v, want %v", level, err, want)
			}
			synctest.Wait() // a proposer is woken before Status shows its entry
			must(t, r.proposeAsOf(r.node.Status().Applied, "fresh"))
			if applied := slices.Contains(r.sm.texts(), "stale"); applied != (want == nil) {
				t.Errorf("level %d: the log has %v", level, r.sm.texts())
			}
		})
	}
}

func TestAChangeOfMembersIsOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startFenced(t, levelChecked)
		lead := c.rigs[c.leader()]
		before := lead.node.Status().Applied
		lead.mustPropose("fence")
		err := lead.node.AsOf(before).ChangeMembership(t.Context(), RemoveMember, c.aFollower(), nil)
		if !errors.Is(err, ErrOvertaken) || len(lead.node.Voters()) != 3 {
			t.Errorf("%v; the voters are %v", err, lead.node.Voters())
		}
	})
}

func countFences(texts []string) (n int) {
	for _, text := range texts {
		if strings.HasPrefix(text, "fence") {
			n++
		}
	}
	return n
}

// Each command says how many fences its writer has seen. Leaders are cut off meanwhile.
func TestNoProposalPassesAFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startFenced(t, levelChecked)
		var wg sync.WaitGroup
		var acknowledged sync.Map
		for w := range 9 {
			wg.Go(func() {
				r := c.rigs[three[w%3]]
				for i := range 40 {
					at, kind := r.node.Status().Applied, []string{"fence", "a", "b", "c"}[(w+i)%4]
					text := fmt.Sprintf("%s %d.%d after %d", kind, w, i, countFences(r.sm.texts()))
					if err := r.proposeAsOf(at, text); err == nil {
						acknowledged.Store(text, true)
					} else if !errors.Is(err, ErrOvertaken) {
						t.Errorf("%s: %v", text, err)
					}
					time.Sleep(time.Duration(i%3) * r.node.cfg.Election / 4)
				}
			})
		}
		for range 4 {
			lead := c.leader()
			c.net.set(lead, c.rigs[lead].node, true)
			c.leaderOtherThan(lead)
			c.net.set(lead, c.rigs[lead].node, false)
			time.Sleep(time.Second)
		}
		wg.Wait()
		c.equal(10)
		texts := c.rigs[1].sm.texts()[1:]
		for i, text := range texts {
			_, once := acknowledged.LoadAndDelete(text)
			if n := countFences(texts[:i]); !once || !strings.HasSuffix(text, fmt.Sprint(" after ", n)) {
				t.Errorf("%q follows %d fences; acknowledged, and not applied before: %v", text, n, once)
			}
		}
		for text := range acknowledged.Range {
			t.Errorf("%q is lost", text)
		}
	})
}
