package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/raft"
	"pando/store"
)

// A member that has been without a leader for a while asks the others for their member lists. That
// shows who is missing from the quorum. It also shows members that joined while this one was away:
// the peer port refuses strangers, so a leader among them could never bring this member up to date.

// rollCallEvery is the time between two such questions, in election timeouts.
const rollCallEvery = 2

// rollCall asks members for their lists at the same time. It returns the lists of those that
// answer as a part of this cluster.
func rollCall(ctx context.Context, client *http.Client, cluster uint64, members []store.Member) map[uint64][]store.Member {
	var mu sync.Mutex
	var asking sync.WaitGroup
	lists := map[uint64][]store.Member{}
	for _, m := range members {
		asking.Go(func() {
			if c, err := askMembers(ctx, client, m.PeerURLs, probeTimeout); err == nil && c.id == cluster {
				mu.Lock()
				defer mu.Unlock()
				lists[m.ID] = c.members
			}
		})
	}
	asking.Wait()
	return lists
}

// watchLeaderless runs until the server stops. It sleeps while there is a leader.
func (s *server) watchLeaderless() {
	for {
		leader, changed := s.v3.leader.now()
		var due <-chan time.Time
		if leader == 0 {
			due = time.After(rollCallEvery * s.cfg.Election)
		} else {
			s.lostQuorum.Store(nil)
		}
		select {
		case <-due:
			s.lookForLeader()
		case <-changed:
		case <-s.life.Done():
			return
		}
	}
}

// lookForLeader lets in the members that others know, and notes who is missing.
func (s *server) lookForLeader() {
	if s.peers.isolated() {
		return
	}
	view, self := s.View(), s.MemberID()
	others := slices.DeleteFunc(slices.Clone(view.Members()), func(m store.Member) bool { return m.ID == self })
	for _, m := range s.joined { // a joiner's log may name nobody yet, or only members that are long gone
		if _, known := view.Member(m.ID); !known && !view.Removed(m.ID) {
			others = append(others, m)
		}
	}
	lists := rollCall(s.life, s.certs.peerClient(probeTimeout), s.ClusterID(), others)
	if s.life.Err() != nil {
		return
	}
	behind := false // then the voters may be others by now
	for _, list := range lists {
		for _, m := range list {
			if _, known := view.Member(m.ID); !known && m.ID != self && !view.Removed(m.ID) {
				behind = true
				s.peers.introduce(m)
			}
		}
	}
	lists[self] = nil
	text := whoIsMissing(view, s.node.Voters(), lists)
	if text == "" || behind {
		s.lostQuorum.Store(nil)
	} else if before := s.lostQuorum.Swap(&text); before == nil || *before != text {
		s.log.Warn("no quorum: " + text)
	}
}

// whoIsMissing explains a lost quorum. It returns "" if most voters are among those that answered.
func whoIsMissing(view *store.View, voters []uint64, answered map[uint64][]store.Member) string {
	var missing []string
	for _, id := range voters {
		if _, ok := answered[id]; !ok {
			m, _ := view.Member(id)
			missing = append(missing, fmt.Sprintf("%s (%s)", cmp.Or(m.Name, strings.Join(m.PeerURLs, ",")), raft.FormatID(id)))
		}
	}
	there, needed := len(voters)-len(missing), len(voters)/2+1
	if len(missing) == 0 || there >= needed {
		return ""
	}
	slices.Sort(missing)
	return fmt.Sprintf("only %d of %d voting members can be reached, and the cluster needs %d. Missing: %s. "+
		"Start them; if they are lost for good, start one survivor with --force-new-cluster (docs/clustering.md)",
		there, len(voters), needed, strings.Join(missing, ", "))
}

// noQuorum is what whyNoLeader begins with.
const noQuorum = "; no quorum: "

// whyNoLeader is what follows the cause of a request that timed out. Only a self-managed cluster
// has it: programs made for etcd may compare that text.
func (s *server) whyNoLeader() string {
	if text := s.lostQuorum.Load(); text != nil && s.cfg.SelfManaged() {
		return noQuorum + *text
	}
	return ""
}

// introduce lets in a member that this one's log does not name yet.
func (p *peers) introduce(m store.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.given[m.ID] {
		return
	}
	if err := p.transport.Load().AddRemote(m.ID, m.PeerURLs); err != nil {
		p.log.Debug("another member lists one that cannot be reached", zap.Error(err))
		return
	}
	p.given[m.ID] = true
	p.log.Info("learned of a member that joined while this one was away", zap.String("id", raft.FormatID(m.ID)))
}
