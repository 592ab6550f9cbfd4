package server

import (
	"errors"
	"time"

	"pando/internal/cluster/peer"
	"pando/raft"
)

const (
	// How long it may take to connect to a peer port outside the transport.
	greetTimeout = time.Second
	joinTimeout  = 10 * time.Second
)

// greeter returns the client for roll calls.
func (s *server) greeter() peer.Client {
	c := peer.Client{HTTP: s.ports.PeerClient(greetTimeout)}
	if s.identity != nil {
		c.OwnKey = s.identity.PeerKey()
	}
	return c
}

// callRoll runs until the server stops, or has to.
func (s *server) callRoll() {
	select {
	case <-s.node.Replayed():
	case <-s.life.Done():
		return
	}
	s.wg.Go(s.settleMark)
	if err := s.rollCall.Run(s.life); err != nil {
		s.fail(err)
	}
}

// settleMark returns when this member has the mark of its cluster's founding.
func (s *server) settleMark() {
	hadNone := s.peers.FoundingMark() == ""
	if !s.await(s.peers.joined) {
		return
	}
	s.peers.Mark.Settle(s.life, s, s.greeter())
	if hadNone && !s.cfg.SelfManaged() {
		s.rollCall.Prompt() // a member of an earlier founding may have connected meanwhile
	}
}

// await reports whether a channel was closed before the server or its engine stopped.
func (s *server) await(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-s.node.Done():
		err := s.node.Err()
		if errors.Is(err, raft.ErrLogTooShort) { // the first roll call may be about to name a twin as the cause
			select {
			case <-s.rollCall.Checked():
			case <-s.life.Done():
			case <-time.After(2 * greetTimeout):
			}
		}
		if err != nil {
			s.fail(err)
		}
	case <-s.life.Done():
	}
	return false
}

// Status is the engine's.
func (s *server) Status() raft.Status { return s.node.Status() }

// Voters are the members that vote.
func (s *server) Voters() []uint64 { return s.node.Voters() }

// WatchLeader returns the leader, and a channel that is closed when that changes.
func (s *server) WatchLeader() (uint64, <-chan struct{}) { return s.v3.leader.now() }

// clientURLs are those to publish now.
func (s *server) clientURLs() []string {
	if s.identity == nil {
		return s.cfg.AdvertiseClient
	}
	return s.identity.ClientURLs()
}

// noQuorum is what whyNoLeader begins with.
const noQuorum = "; no quorum: "

// whyNoLeader is what follows the cause of a request that timed out. Only a self-managed cluster
// has it: programs made for etcd may compare that text.
func (s *server) whyNoLeader() string {
	if text := s.rollCall.NoQuorum(); text != "" && s.cfg.SelfManaged() {
		return noQuorum + text
	}
	return ""
}
