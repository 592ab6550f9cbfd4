package server

import (
	"net/http"
	"path"
	"strings"
	"time"

	"pando/httpapi"
	"pando/store"
)

// reserveShared refuses a v2 command for whose copy the v3 database has no room, and one that an
// etcd would not carry out alike. The caller calls release when the proposal has ended.
func (s *server) reserveShared(c *store.Command) (release func(), err error) {
	if s.beside.Version() != "" && !c.SurvivesJSON() {
		return nil, errNotUTF8
	}
	if release, err = s.machine.Database().Reserve(c); err != nil {
		return nil, &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: err.Error()}
	}
	return release, nil
}

// slowToReserve reports whether reserveShared may wait for the v3 database with a write of the keys
// API. For a deletion it may have to count keys.
func (s *server) slowToReserve(r *http.Request) bool {
	sharing := s.machine.Sharing()
	return sharing.Any() && (r.Method == http.MethodDelete || s.machine.Database().NearQuota()) &&
		sharing.Published().Touches(path.Clean("/"+strings.TrimPrefix(r.URL.Path, "/v2/keys")))
}

// reclaimRoom takes the snapshots after which the v3 database can forget how to replay shared
// writes. The size of the log alone would not bring them about on a quiet or full server.
func (s *server) reclaimRoom() {
	var before int64
	for pause := time.Second; s.pauseShares(pause); {
		waiting := s.machine.Database().Reclaim()
		if waiting > 0 {
			s.node.RequestSnapshot()
			// A snapshot needs a new entry, and this one changes nothing. The next round tries again.
			_, _ = s.Do(s.life, store.Command{Method: store.MethodSync})
		}
		if waiting > 0 && before > 0 && waiting >= before { // snapshots are slow, or fail
			pause = min(2*pause, time.Minute)
		} else {
			pause = time.Second
		}
		before = waiting
	}
}

// pauseShares waits until both APIs are open, and then for a time. It returns false when the server
// stops.
func (s *server) pauseShares(pause time.Duration) bool {
	for _, open := range []<-chan struct{}{s.open, s.machine.Database().Opened()} {
		select {
		case <-open:
		case <-s.life.Done():
			return false
		}
	}
	select {
	case <-time.After(pause):
		return true
	case <-s.life.Done():
		return false
	}
}
