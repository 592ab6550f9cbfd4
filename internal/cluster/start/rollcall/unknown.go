package rollcall

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/network/admission"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
)

// unknownPause is the time between two rounds of greetings. A refused sender calls far more often.
const unknownPause = 250 * time.Millisecond

// GreetUnknown admits the members that have joined while this one was away, until ctx ends. It runs
// beside the roll calls, because those wait for the members that are gone.
func (m *Monitor) GreetUnknown(ctx context.Context) {
	calls, seldom := m.links.Unknown(), rate.Sometimes{Interval: repeatAfter}
	for wait.Sleep(ctx, unknownPause) {
		senders := sendersOf(ctx, calls)
		for i, err := range peer.Each(senders, func(s peer.Member) error { return m.admit(ctx, s) }) {
			if err == nil || ctx.Err() != nil || m.member.Status().Leader != 0 {
				continue
			}
			seldom.Do(func() {
				m.log.Warn("cannot admit a peer that may have joined while this member was away, "+
					"and may have newer data", zap.String("id", raft.FormatID(senders[i].ID)),
					zap.Strings("urls", senders[i].PeerURLs), zap.Error(err))
			})
		}
	}
}

// sendersOf waits for a call, and returns each sender of the waiting calls once.
func sendersOf(ctx context.Context, calls <-chan peer.Member) []peer.Member {
	senders := map[uint64]peer.Member{}
	for range max(len(calls), 1) {
		select {
		case s := <-calls:
			senders[s.ID] = s
		case <-ctx.Done():
		}
	}
	return slices.Collect(maps.Values(senders))
}

// admit lets a sender in if the member list at its URLs names it, and follows from this member's.
func (m *Monitor) admit(ctx context.Context, sender peer.Member) error {
	self, running := m.identity()
	if !running || m.links.Routes()[sender.ID] != nil {
		return nil
	}
	// Nobody can have joined without a sole voter. But if a higher term has deposed that voter, it may
	// be a resumed memory image, whose cluster has continued from a copy.
	status := m.member.Status()
	deposed := status.Leader == 0 && !status.LeaderSince.IsZero()
	if votesAlone(m.member) && !self.Blank && !deposed {
		return nil
	}
	err := errors.New("no member of this cluster answers at its peer URLs")
	for _, r := range m.client.GreetAll(ctx, greetTimeout, sender.PeerURLs, peer.Greeting{}) {
		if !self.SameCluster(r.Identity) {
			continue
		}
		var ids []uint64
		for _, listed := range r.Members {
			ids = append(ids, listed.ID)
		}
		if admission.Continues(ids, sender.ID, self.Member, m.member.View().Removed) {
			m.links.Introduce(sender.ID, r.Members[slices.Index(ids, sender.ID)].PeerURLs)
			return nil
		}
		err = errors.New("its list of members does not follow from this member's")
	}
	return err
}
