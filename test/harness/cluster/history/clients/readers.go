package clients

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"pando/test/harness/cluster/history"
)

// route is one way to read what a process has.
type route struct {
	name   string
	api    history.API
	oneKey bool // Op.Key is a key; otherwise it is the directory of the keys
	common bool // it is asked four times as often as the others
	public bool // it needs no password by design
	// read asks about Op.Key. It fills in what the answer shows, or returns an error if there is none.
	read func(*session, context.Context, *history.Op) error
}

// routes are all ways to read. The web page reads keys by them too. A server that lacks
// a route gives no answer by it.
var routes = []route{
	{name: "a key", common: true, oneKey: true, read: nodesAt("/v2/keys")},
	{name: "a listing", common: true, read: nodesAt("/v2/keys")},
	{name: "a bare value", oneKey: true, read: bareValue("")},
	{name: "a wait for a value", oneKey: true, read: bareValue("wait=true&waitTimeout=1")},
	{name: "the past", read: nodesAt("/v2/past/keys")},
	{name: "a watch", read: headersOf(http.MethodGet, "/v2/keys/unwritten?wait=true", "")},
	{name: "a transaction", read: headersOf(http.MethodPost, "/v2/txn", readOnlyTxn)},
	{name: "a backup", read: headersOf(http.MethodHead, "/v2/snapshot", "")},
	{name: "the sizes of directories", read: headersOf(http.MethodGet, "/v2/stats/directories", "")},
	{name: "the shares", read: headersOf(http.MethodGet, "/v2/shares", "")},
	{name: "/v2/self", public: true, read: headersOf(http.MethodGet, "/v2/self", "")},
	{name: "a range", common: true, api: history.V3, read: (*session).rangeV3},
	{name: "the gateway", api: history.V3, read: (*session).rangeInJSON},
	{name: "a stream of watches", api: history.V3, read: (*session).beginWatchV3},
}

const readOnlyTxn = `{"ops":[{"method":"GET","key":"/unwritten"}]}`

const (
	// readTimeout outlasts the time for which a starting member holds a request.
	readTimeout = 10 * time.Second
	// firstPause is how soon a reader asks a new process again. The pause then grows.
	firstPause = 50 * time.Millisecond
)

// read starts the readers of the member's process. Each route has its own, because a starting member
// holds requests, and has to be holding one of every kind when it begins to answer.
func (m *Member) read() {
	p := m.process.Load()
	var served atomic.Bool
	for n, r := range routes {
		m.repeat(r, func(ctx context.Context, key string) {
			if m.peek(ctx, p, r, m.root, key) {
				served.Store(true)
			}
		})
		// Without a certificate every route fails in the handshake, which is expensive. So one is enough.
		if r.public || (n > 0 && strings.HasPrefix(m.stranger.url, "https:")) {
			continue
		}
		m.repeat(r, func(ctx context.Context, key string) {
			if m.c.passwords[r.api].Load() != nil { // until then, root's reader is anonymous
				m.peek(ctx, p, r, m.stranger, key)
			}
		})
	}
	m.readers.start(func(ctx context.Context) {
		for !served.Load() && pause(ctx, 4*firstPause) {
			m.askForLeader(ctx, p)
		}
	})
}

// Silent lists the routes by which the member's process has not answered yet. A route that never
// answers is not tested.
func (m *Member) Silent() (names []string) {
	answered := m.c.Routes(m.process.Load())
	for _, r := range routes {
		if !answered[r.name] {
			names = append(names, r.name)
		}
	}
	return names
}

// repeat starts a reader. On a busy machine it pauses longer, to leave the processors to the servers.
func (m *Member) repeat(r route, read func(ctx context.Context, key string)) {
	pace, random := m.c.options.Pace, m.c.newRandom()
	if !r.common {
		pace *= 4
	}
	m.readers.start(func(ctx context.Context) {
		var took time.Duration
		for d := firstPause; pause(ctx, d/2+upTo(random, d)+min(20*took, pace)); d = min(d*3/2, pace) {
			key := m.c.keysDir()
			if r.oneKey {
				key = m.c.key(random.IntN(m.c.options.Keys))
			}
			began := time.Now()
			read(ctx, key)
			took = time.Since(began)
			if took > readTimeout/2 { // the member has held the request, and may answer the next
				took = 0
			}
		}
	})
}

// peek makes one plain read. It records the answer and reports true, if there is one.
func (m *Member) peek(ctx context.Context, p *history.Process, r route, s *session, key string) bool {
	o := &history.Op{
		API: r.api, Kind: history.Peek, Key: key,
		Process: p, Route: r.name, Anonymous: s == m.stranger,
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	o.Call = m.c.Now()
	if r.read(s, ctx, o) != nil {
		return false
	}
	o.Return = m.c.Now()
	m.c.History.Add(o)
	return true
}

// askForLeader records whether a starting process follows a leader.
func (m *Member) askForLeader(ctx context.Context, p *history.Process) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	a, err := m.root.ask(ctx, http.MethodGet, "/v2/stats/self", "")
	var self struct {
		State      string
		LeaderInfo struct{ Leader string }
	}
	if err != nil || json.Unmarshal(a.Body, &self) != nil {
		return
	}
	if self.State == "StateFollower" && self.LeaderInfo.Leader != "" {
		m.c.SawLeader(p)
	}
}
