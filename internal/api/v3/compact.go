package v3

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"

	"pando/internal/v3db"
	"pando/internal/wait"
)

// Compact forgets old revisions. A physical compaction is answered when their space is free.
func (s *Server) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	// Another member may have opened the database a moment ago.
	if err := s.read(ctx, s.db.IsOpen()); err != nil {
		return nil, asStatus(err)
	}
	if !s.db.IsOpen() { // a compaction that fails must not open it
		switch {
		case r.Revision > v3db.FirstRevision:
			return nil, asStatus(mvcc.ErrFutureRev)
		case r.Revision < 0:
			return nil, asStatus(mvcc.ErrCompacted)
		}
	}
	done, err := s.proposer.write(ctx, &pb.InternalRaftRequest{Compaction: r})
	if err != nil {
		return nil, asStatus(err)
	}
	if r.Physical && done.Physc != nil {
		if !wait.For(ctx, done.Physc) {
			return nil, asStatus(ctx.Err())
		}
		s.db.Commit() // or it would begin again after a crash
	}
	answer := done.Resp.(*pb.CompactionResponse)
	s.fill(answer.Header)
	return answer, nil
}

// compactAlone forgets old revisions by itself, until Close. It sleeps until the database is open.
func (s *Server) compactAlone() {
	h, every := newHistory(s.options.KeepTime, s.options.KeepRevisions)
	if every == 0 || !wait.For(s.life, s.db.Opened()) {
		return
	}
	for range wait.Ticks(s.life, every) {
		if revision := h.look(s.db.KV().FirstRev(), s.db.KV().Rev(), s.db.Space().Exhausted()); revision > 0 {
			s.forget(revision)
		}
	}
}

// forget compacts the history up to a revision. Only the leader does it. What fails is tried again after the next look.
// By default, a small history stays: etcd keeps all revisions, and some clients never recover from a compacted watch.
func (s *Server) forget(revision int64) {
	if st := s.member.Status(); st.Leader != st.MemberID || s.serving().Err() != nil {
		return
	}
	if s.options.KeepByDefault && (s.etcd3() != "" || !s.compactionPays()) {
		return
	}
	s.compactTo(&pb.CompactionRequest{Revision: revision, Physical: true})
}

// compactForRoom gives up history whenever this member needs the room, until Close. The history
// stays if the operator has set a retention, or etcd members share it.
func (s *Server) compactForRoom() {
	if !s.options.KeepByDefault || !wait.For(s.life, s.db.Opened()) || !wait.For(s.life, s.member.Opened()) {
		return
	}
	s.db.Space().DropHistory(s.life, func(revision int64) bool {
		if s.serving().Err() != nil || s.etcd3() != "" || !s.member.Healthy() {
			return false
		}
		if dropped, ok := s.lines.Allow("compacting early"); ok {
			s.log.Info("compacting the history early, because the memory or the quota is nearly full",
				zap.Int64("revision", revision), dropped)
		}
		return s.compactTo(&pb.CompactionRequest{Revision: revision})
	})
}

// compactTo proposes one of the member's own compactions, and reports whether the revision is compacted.
func (s *Server) compactTo(r *pb.CompactionRequest) bool {
	_, err := s.Compact(s.life, r)
	if err == nil || errors.Is(err, rpctypes.ErrGRPCCompacted) { // a client or a member may have been faster
		return true
	}
	if s.life.Err() == nil {
		s.warnSeldom("cannot compact the history, will retry", zap.Int64("revision", r.Revision), zap.Error(err))
	}
	return false
}

// compactionPays reports whether any member needs the space. Members may have different limits.
func (s *Server) compactionPays() bool {
	if s.db.Space().Exhausted() || !s.db.Space().Small() {
		return true
	}
	return s.member.PeerNeedsCompaction(s.life)
}

// history decides which revisions are old.
type history struct {
	keep  int64   // as many stay; 0: it goes by time
	looks int     // after as many of them a revision is old
	seen  []int64 // the latest revision at each look, up to now
}

const (
	// countEvery is how often revisions are counted.
	countEvery = 10 * time.Second
	// shortestLook and longestLook bound how often somebody looks, if it goes by time.
	shortestLook = 100 * time.Millisecond
	longestLook  = 6 * time.Minute
)

// newHistory also says how often to look; never if everything is kept.
func newHistory(keepTime time.Duration, keep int64) (h history, every time.Duration) {
	switch {
	case keepTime > 0:
		every = min(max(keepTime/10, shortestLook), longestLook)
		return history{looks: int((keepTime-1)/every) + 1}, every
	case keep > 0:
		return history{keep: keep}, countEvery
	}
	return history{}, 0
}

// look returns the revision up to which the history may go, or 0. first is the one up to which it has gone. A compaction passes over
// all keys, so it has to be worth it: of revisions there are up to twice as many as stay. When there is a shortage of space,
// it takes what it can get, and leaves a tenth of the time.
func (h *history) look(first, latest int64, shortage bool) int64 {
	first = max(first, 0)
	var old int64
	if h.keep > 0 {
		if old = latest - h.keep; old-first < h.keep && !shortage {
			return 0
		}
	} else {
		h.seen = append(h.seen, latest)
		h.seen = h.seen[max(0, len(h.seen)-h.looks-1):]
		switch n := len(h.seen); {
		case shortage && n > 1:
			old = h.seen[n-2]
		case n > h.looks:
			old = h.seen[0]
		}
	}
	if old <= first {
		return 0
	}
	return old
}
