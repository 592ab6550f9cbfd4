//go:build long

package followlaw

import (
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	// ordered is below dir. Only writeInOrder changes its keys, and each value is new.
	ordered = "/ordered/"
	// A burst has so many transactions, each of so many keys, and then the key "end".
	burstLength, keysInTransaction = 25, 3
)

// checkOrder makes bursts of changes, and compares the events of each copy with those of the source. No
// key may expire meanwhile, because a mirror could then have to compare both sides.
func (h *history) checkOrder() {
	for _, hardship := range []func(func()){h.paused, h.withoutDestination} {
		source, destination := h.source.index(h.v3), h.destination.index(h.v3)
		hardship(h.writeInOrder)
		server.Eventually(h, "the commands agree with the source after a burst", h.check)
		want := h.source.changesAfter(h.v3, dir, source)
		for _, to := range []string{prunedCopy, plainCopy} {
			h.compareOrder(to, h.destination.changesAfter(h.v3, to, destination), want)
		}
	}
}

func (h *history) withoutDestination(meanwhile func()) {
	h.destination.KillAll()
	meanwhile()
	h.destination.StartAll()
}

func (h *history) writeInOrder() {
	for range burstLength {
		var v2 []client.Op
		var v3 []clientv3.Op
		for _, name := range h.random.Perm(2 * keysInTransaction)[:keysInTransaction] {
			h.lastValue++
			key, value := fmt.Sprint(dir, ordered, name), fmt.Sprint(h.lastValue)
			v2, v3 = append(v2, client.Op{Method: "PUT", Key: key, Value: value}), append(v3, clientv3.OpPut(key, value))
		}
		if h.v3 {
			must.Return(h)(h.source.v3.Txn(h.Context()).Then(v3...).Commit())
		} else {
			must.Return(h)(h.source.v2.Txn(h.Context(), v2...))
		}
	}
	must.Succeed(h, h.source.put(h.v3, dir+ordered+"end", fmt.Sprint(h.lastValue)))
}

// change is the event of an ordered key.
type change struct {
	text  string
	index uint64
}

func (h *history) compareOrder(to string, got, want []change) {
	if !slices.EqualFunc(got, want, func(a, b change) bool { return a.text == b.text }) {
		h.Fatalf("the changes of %s are\n%v\nwant\n%v", to, got, want)
	}
	for i := 1; i < len(want); i++ {
		if want[i].index == want[i-1].index && got[i].index != got[i-1].index {
			h.Fatalf("%s has got the transaction of %s in parts", to, want[i].text)
		}
	}
}

// index returns the current v2 index or v3 revision.
func (s *site) index(v3 bool) (index uint64) {
	server.Eventually(s.t, "the index is read", func() error {
		if v3 {
			r, err := s.v3.Get(s.t.Context(), "/other")
			if err == nil {
				index = uint64(r.Header.Revision)
			}
			return err
		}
		r, err := s.v2.Get(s.t.Context(), "/", client.GetOptions{Quorum: true})
		if err == nil {
			index = r.Index
		}
		return err
	})
	return index
}

// changesAfter reads a burst from the history of a directory.
func (s *site) changesAfter(v3 bool, dir string, index uint64) (all []change) {
	ctx := server.Context(s.t)
	isEnd := func(key, value string, index uint64) bool {
		all = append(all, change{strings.TrimPrefix(key, dir) + "=" + value, index})
		return key == dir+ordered+"end"
	}
	if v3 {
		for r := range s.v3.Watch(ctx, dir+ordered, clientv3.WithPrefix(), clientv3.WithRev(int64(index+1))) {
			for _, e := range r.Events {
				if isEnd(string(e.Kv.Key), string(e.Kv.Value), uint64(e.Kv.ModRevision)) {
					return all
				}
			}
		}
		s.t.Fatalf("the history of %s ends after %v", dir, all)
	}
	watcher := s.v2.Watch(dir+ordered, client.WatchOptions{Recursive: true, After: index})
	for {
		r, err := watcher.Next(ctx)
		must.Succeed(s.t, err)
		if isEnd(r.Node.Key, r.Node.Value, r.Node.ModifiedIndex) {
			return all
		}
	}
}
