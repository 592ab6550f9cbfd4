package v3

import (
	"maps"
	"slices"
	"strconv"
	"sync"

	"go.etcd.io/etcd/server/v3/lease"
	"go.uber.org/zap"

	"pando/internal/logging"
)

// lapseKeys bounds the keys that a line names.
const lapseKeys = 3

// lapses logs the expiry of leases that this member has renewed as the leader.
type lapses struct {
	lines logging.Limiter

	mu      sync.Mutex
	renewed map[lease.LeaseID]bool
	pruneAt int // the size of renewed at which the revoked leases are removed
}

func newLapses() *lapses {
	return &lapses{renewed: map[lease.LeaseID]bool{}}
}

func (s *lapses) noteRenewal(lessor lease.Lessor, id lease.LeaseID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.renewed[id] = true
	if len(s.renewed) > s.pruneAt {
		maps.DeleteFunc(s.renewed, func(id lease.LeaseID, _ bool) bool { return lessor.Lookup(id) == nil })
		s.pruneAt = 2*len(s.renewed) + 100
	}
}

// expired is called for each lease whose time has run out, with the keys that the lease had.
func (s *lapses) expired(log *zap.Logger, l *lease.Lease, keys []string) {
	s.mu.Lock()
	renewed := s.renewed[l.ID]
	delete(s.renewed, l.ID)
	s.mu.Unlock()
	if !renewed || len(keys) == 0 { // `etcdctl lock` deletes its key, and lets the lease run out
		return
	}
	note, ok := s.lines.AllowKey(slices.Min(keys))
	if !ok {
		return
	}
	slices.Sort(keys)
	keys = keys[:min(len(keys), lapseKeys)]
	for i, key := range keys {
		keys[i] = logging.Shorten(key)
	}
	log.Info("a lease that was being refreshed has expired", zap.Strings("keys", keys),
		zap.String("lease", strconv.FormatInt(int64(l.ID), 16)), note, logging.MarkKeep, logging.MarkClients)
}
