package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/wait"
)

const (
	// The clocks are compared a little after the start, and then that often.
	firstComparison    = 5 * time.Second
	comparisonInterval = 30 * time.Second
	comparisonTimeout  = 2 * time.Second // with one peer

	maxClockDifference = time.Second

	maxProbe = 4 << 10 // of the answer, in bytes
)

// prober asks peers every few seconds how they are, to log the answers. Nothing else depends on it.
type prober interface{ RemoveAll() }

// probersOf finds the two probers of rafthttp, by the names of their fields as secure does. They took an idle member a tenth
// of its CPU time, with TLS more: one of them connects anew each time. What the streams do not tell is only whether the
// clocks agree, see compareClocks.
func probersOf(r *rafthttp.Transport) (found []prober, err error) {
	for _, name := range []string{"streamProber", "pipelineProber"} {
		field := reflect.ValueOf(r).Elem().FieldByName(name)
		if !field.IsValid() || field.Kind() != reflect.Interface || field.IsNil() {
			return nil, fmt.Errorf("transport: this version of rafthttp has no prober in %s", name)
		}
		p, ok := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface().(prober)
		if !ok {
			return nil, fmt.Errorf("transport: what this version of rafthttp has in %s cannot be ended", name)
		}
		found = append(found, p)
	}
	return found, nil
}

// silence ends what rafthttp has begun for a peer that was added or has got other URLs.
func (t *Transport) silence() {
	for _, p := range t.probers {
		p.RemoveAll()
	}
}

// clocks holds the result of the last comparison.
type clocks = atomic.Pointer[map[uint64]time.Duration]

// ClockAhead is how far a peer's clock was ahead of this member's at the last comparison, and 0 if
// it did not answer.
func (t *Transport) ClockAhead(id uint64) time.Duration {
	if last := t.clocks.Load(); last != nil {
		return (*last)[id]
	}
	return 0
}

// compareClocks warns of peers whose clock differs from this member's. It works beside etcd, too.
func (t *Transport) compareClocks() {
	for pause := firstComparison; wait.Sleep(t.ctx, pause); pause = comparisonInterval {
		found := map[uint64]time.Duration{}
		for id, urls := range t.peerURLs() {
			if !t.ActiveSince(id).IsZero() { // the response names no cluster, but streams connect only to the member
				found[id] = t.compareClock(id, urls)
			}
		}
		t.clocks.Store(&found)
	}
}

func (t *Transport) peerURLs() map[uint64][]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := map[uint64][]string{}
	for id, p := range t.peers {
		all[id] = p.urls
	}
	return all
}

// compareClock tries the URLs until one answers. Silence is for others to notice.
func (t *Transport) compareClock(id uint64, urls []string) time.Duration {
	for _, url := range urls {
		ahead, err := t.aheadOf(id, url)
		if err != nil {
			t.log.Debug("cannot ask a peer for its clock", zap.String("peer", hex(id)), zap.String("url", url), zap.Error(err))
			continue
		}
		by := "ahead by"
		if ahead < 0 {
			by = "behind by"
		}
		if ahead.Abs() > maxClockDifference {
			t.log.Warn("the clock of a peer differs from this member's", zap.String("peer", t.cfg.Name(id)), zap.Duration(by, ahead.Abs()))
		}
		return ahead
	}
	return 0
}

// aheadOf is by how much the clock of a peer is ahead, give or take half a round trip.
func (t *Transport) aheadOf(id uint64, url string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(t.ctx, comparisonTimeout)
	defer cancel()
	request, err := t.newRequest(t.timed(ctx, id), http.MethodGet, url+rafthttp.ProbingPrefix, nil, id)
	if err != nil {
		return 0, err
	}
	began, own := time.Now(), host.Now()
	answer, err := t.client.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	var health struct{ Now time.Time }
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxProbe)).Decode(&health); err != nil {
		return 0, fmt.Errorf("status %d: %w", answer.StatusCode, err)
	}
	if health.Now.IsZero() {
		return 0, errors.New("the answer has no clock in it")
	}
	return health.Now.Sub(own) - time.Since(began)/2, nil
}
