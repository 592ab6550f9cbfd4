package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// bookmarkEvery is how long a watch may be silent before Pando says how far its history has come. Without
// that a quiet watch falls out of the history. etcd does not know the parameter and ignores it.
const bookmarkEvery = 30 * time.Second

// leaderlessPoll is how long a watch waits at a member without a leader before it looks for another.
const leaderlessPoll = 2 * time.Second

// actionBookmark marks an answer that says how far a watch has come, and nothing else.
const actionBookmark = "bookmark"

// WatchOptions say which events are wanted.
type WatchOptions struct {
	Recursive bool   // also of what is below the key
	After     uint64 // of all that came after this index; 0: from now on
}

// Watcher returns the events of a key, one after the other. One goroutine at a time may use it.
type Watcher struct {
	client    *Client
	key       string
	recursive bool
	next      uint64 // the index that the next event has at least; 0: whatever comes next
	// admit, if any, sees the header of each poll. Its error ends the poll.
	admit func(http.Header) error
}

// Watch makes a Watcher. The server hears of it with the first call of Next.
func (c *Client) Watch(key string, o WatchOptions) *Watcher {
	w := &Watcher{client: c, key: key, recursive: o.Recursive}
	if o.After > 0 {
		w.next = o.After + 1
	}
	return w
}

// Next waits for the next event. No event is left out or told twice, also after a failure: the error is
// CodeCleared if the history no longer has what comes next.
func (w *Watcher) Next(ctx context.Context) (*Response, error) {
	for {
		r, err := w.poll(ctx, true)
		if lacksLeader(err) {
			r, err = w.poll(ctx, false)
		}
		if errors.Is(err, errHung) {
			continue
		}
		if errors.Is(err, errSilent) && w.next == 0 { // a retry would not know which events it has missed
			return nil, &UnavailableError{Failures: []error{err}}
		}
		if err != nil {
			return nil, err
		}
		if r.Action != actionBookmark {
			w.next = r.Node.ModifiedIndex + 1
			return r, nil
		}
		w.next = max(w.next, r.Index+1)
	}
}

// lacksLeader reports whether no endpoint took a watch, and one would if it needed no leader.
func lacksLeader(err error) bool {
	all, ok := errors.AsType[*UnavailableError](err)
	return ok && slices.ContainsFunc(all.Failures, func(err error) bool {
		refused, ok := errors.AsType[*Error](err)
		return ok && refused.Cause == "etcdserver: no leader"
	})
}

// request asks for the next event, or for a bookmark after so long.
func (w *Watcher) request(bookmarkAfter time.Duration) request {
	query := url.Values{
		"wait": {"true"}, "waitTimeout": {strconv.FormatInt(seconds(bookmarkAfter), 10)}, "encoding": {exactValues},
	}
	if w.recursive {
		query.Set("recursive", "true")
	}
	if w.next > 0 {
		query.Set("waitIndex", strconv.FormatUint(w.next, 10))
	}
	return request{method: http.MethodGet, path: keyPath(w.key), query: query, watch: true}
}

// poll asks once. With needsLeader, a member that is cut off ends the watch and refuses the next.
func (w *Watcher) poll(ctx context.Context, needsLeader bool) (*Response, error) {
	ask := w.request(leaderlessPoll)
	if needsLeader {
		ask = w.request(bookmarkEvery)
		ask.query["heartbeat"] = ask.query["waitTimeout"]
	}
	ctx, prober := startProber(ctx, *w)
	defer prober.stop()
	resp, err := w.client.do(ctx, ask)
	if err != nil {
		return nil, err
	}
	if w.admit != nil {
		if err := w.admit(resp.Header); err != nil {
			_ = resp.Close()
			return nil, err
		}
	}
	prober.taken.Store(resp)
	r, err := w.read(resp)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, err
	case r.Action != actionBookmark && r.Node == nil:
		return nil, errors.New("client: the server sent an event without a node")
	}
	return r, nil
}

// begin returns the index at which a poll has begun. A watch "from now on" resumes there after a failure.
func (w *Watcher) begin(resp *reply) uint64 {
	began, err := strconv.ParseUint(resp.Header.Get("X-Etcd-Index"), 10, 64)
	if err == nil && w.next == 0 && succeeded(resp.StatusCode) {
		w.next = began + 1
	}
	return began
}

// read waits for the body of an answer. The Index of a bookmark is how far the watch has come.
func (w *Watcher) read(resp *reply) (*Response, error) {
	began := w.begin(resp)
	var line struct {
		Response
		Reached uint64 `json:"index"`
	}
	if err := resp.decode(&line); err != nil {
		return nil, err
	}
	line.Node.Decode()
	line.PrevNode.Decode()
	if line.Index = began; line.Action == actionBookmark {
		line.Index = line.Reached
	}
	return &line.Response, nil
}
