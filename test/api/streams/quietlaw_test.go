//go:build long

package streams

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

const (
	// shortHistory has room for fewer than shortEvents events.
	shortHistory = "--event-history-bytes=2000"
	shortEvents  = 10
)

// quietLife is a cluster of two Pandos with a short history, and a peer that runs another program. The
// peer's history is long enough to tell the model of every event.
type quietLife struct {
	*cluster.Cluster
	t      *testing.T
	rng    *rand.Rand
	other  cluster.Binary
	peer   *cluster.Member
	pandos []*cluster.Member

	events   []keys.Event // the model
	index    uint64       // the model has all events up to here
	restored uint64       // watches up to here may have seen what a restore has undone
	asked    []uint64     // the indexes at which watches begin
	waited   int          // watches from before the history that did not get error 401
}

// A watch gets the first event of a model with an unbounded history, or error 401, or waits while the
// model has no event for it.
func TestQuietWatchLaw(t *testing.T) {
	t.Run("the last release", func(t *testing.T) {
		t.Parallel()
		l := beginQuietLife(t, server.LastRelease(t), "--corrupt-check-time=200ms")
		server.Send(t, "PUT", l.peer.Endpoint+"/v2/shares/b", "")
		l.live(l.kill, l.catchUp, l.downgrade, l.restore, l.writeThroughV3)
		for _, m := range l.Members() {
			server.AwaitRound(t, m.Endpoint, "pando_members_agreed_timestamp_seconds")
		}
	})
	t.Run("etcd", func(t *testing.T) {
		need.Test(t, need.Program("etcd"))
		t.Parallel()
		l := beginQuietLife(t, "etcd")
		l.live(l.kill, l.catchUp, l.downgrade)
	})
}

func beginQuietLife(t *testing.T, other string, args ...string) *quietLife {
	l := &quietLife{t: t, rng: seeds.Rand(t), other: cluster.At(t, other)}
	l.Cluster = cluster.Start(t, cluster.Options{Size: 3, Direct: true, Binary: l.other, Args: append(args, "--snapshot-count=20", "--enable-v2")})
	l.peer, l.pandos = l.Members()[0], l.Members()[1:]
	for _, m := range l.pandos {
		l.restartAs(m, cluster.At(t, ""), shortHistory)
	}
	l.index = l.put("/end").Index
	return l
}

func (l *quietLife) restartAs(m *cluster.Member, b cluster.Binary, args ...string) {
	m.Stop()
	m.Become(b)
	m.Args = args
	m.Start()
	l.AwaitLeader()
}

func (l *quietLife) live(steps ...func()) {
	for _, i := range l.rng.Perm(len(steps)) {
		for range 3 {
			l.write()
			l.check()
		}
		steps[i]()
		l.check()
	}
	l.t.Logf("%d watches from before the history have waited", l.waited)
	if l.waited == 0 {
		l.t.Error("the rule was never used")
	}
}

// put retries, because a busy machine may cause an election at any time.
func (l *quietLife) put(key string) (a *keys.Answer) {
	l.Await("a write to "+key, cluster.Patience, func() (err error) {
		a, err = l.peer.Put(key, "")
		return err
	})
	return a
}

func (l *quietLife) key() (key string) {
	for range 1 + l.rng.IntN(3) {
		key += []string{"/a", "/b", "/c", "/_h"}[l.rng.IntN(4)]
	}
	return key
}

// write makes a few random requests, some of which are refused, and then writes an unrelated key
// until the Pandos have forgotten them and have taken a snapshot.
func (l *quietLife) write() {
	for range 12 {
		var err error
		switch key := l.key(); l.rng.IntN(10) {
		case 0, 1:
			_, err = l.peer.Do(cluster.Patience, "DELETE", keys.Path(key, "recursive", "true"), nil)
		case 2:
			ops := fmt.Sprintf(`{"ops":[{"method":"PUT","key":%q},{"method":"DELETE","key":%q}]}`, key, l.key())
			_, err = l.pandos[0].Request(cluster.Patience, "POST", "/v2/txn", ops)
		default:
			forms := [][]string{{"value", "v"}, {"value", "v"}, {"ttl", "1"}, {"dir", "true"}, {"dir", "true", "ttl", "2"},
				{"refresh", "true", "ttl", "100"}, {"dir", "true", "prevExist", "true", "ttl", "100"}}
			_, err = l.peer.Do(cluster.Patience, "PUT", keys.Path(key), keys.Form(forms[l.rng.IntN(len(forms))]...))
		}
		must.Succeed(l.t, err)
	}
	for range 2 * shortEvents {
		l.put("/_busy")
	}
}

func (l *quietLife) writeThroughV3() {
	server.Do(l.t, l.peer.Endpoint, "DELETE", keys.Path("/b"))                   // a value there would be in the way
	server.Send(l.t, "POST", l.peer.Endpoint+"/v3/kv/put", `{"key":"L2IvbmV3"}`) // /b/new
}

func (l *quietLife) kill() {
	l.KillAll()
	l.StartAll()
}

// catchUp makes a Pando get a snapshot. After a restart, the others' logs begin at their snapshots.
func (l *quietLife) catchUp() {
	late := l.pandos[1]
	late.Stop()
	l.AwaitLeader(l.Without(late)...)
	missed := l.put("/end").RaftIndex + 1
	for range 3 {
		l.write()
	}
	for _, m := range l.Without(late) {
		server.Until(l.t, "a snapshot at "+m.Name, func() bool {
			l.put("/_busy")
			return lastSnapshot(m) >= missed
		})
	}
	l.learn()
	for _, m := range l.Without(late) {
		m.Stop()
		m.Launch()
	}
	l.AwaitLeader(l.Without(late)...)
	late.Start()
	late.AwaitLog("installed a snapshot")
}

// lastSnapshot returns the log index of a member's newest snapshot, or 0.
func lastSnapshot(m *cluster.Member) (index uint64) {
	files, _ := filepath.Glob(filepath.Join(m.Dir, "member", "snap", "*.snap"))
	if len(files) > 0 {
		_, _ = fmt.Sscanf(filepath.Base(slices.Max(files)), "%x-%x", new(uint64), &index)
	}
	return index
}

// downgrade lets the other program read a Pando's snapshots and write its own, and upgrades the member again.
func (l *quietLife) downgrade() {
	l.restartAs(l.pandos[1], l.other)
	l.write()
	l.restartAs(l.pandos[1], cluster.At(l.t, ""), shortHistory)
	l.write()
}

func (l *quietLife) restore() {
	file := filepath.Join(l.t.TempDir(), "backup")
	server.Pando(l.t, "--endpoints", l.pandos[0].Endpoint, "backup", file)
	l.write()
	l.learn()
	l.restored = l.index + 1
	l.Restore(file)
	l.events, l.index = nil, l.put("/end").Index
	l.asked = append(l.asked, l.restored)
}

// learn brings the model up to date by plain watches at the peer.
func (l *quietLife) learn() {
	for end := l.put("/end").Index; l.index < end; {
		next := keys.Path("/", "wait", "true", "recursive", "true", "waitIndex", fmt.Sprint(l.index+1))
		a, err := l.peer.Do(cluster.Patience, "GET", next, nil)
		if err != nil || !a.OK() {
			l.t.Fatalf("%s: %v, %v", next, a, err)
		}
		l.events, l.index = append(l.events, a.Event), a.Node.ModifiedIndex
		if a.Node.Key != "/_busy" {
			l.asked = append(l.asked, l.index, l.index+1)
		}
	}
}

// quietWatch is a watch with waitTimeout=0, and its response.
type quietWatch struct {
	key       string
	recursive bool
	from      uint64
	got       *keys.Answer
}

// check judges the responses afterwards, because keys may expire at any time.
func (l *quietLife) check() {
	l.learn()
	watches := make([]quietWatch, 60)
	for i := range watches {
		among := len(l.asked)
		if i%3 > 0 {
			among = min(among, 40) // recent indexes are quiet more often
		}
		w := quietWatch{key: l.key(), recursive: l.rng.IntN(2) == 0, from: l.asked[len(l.asked)-1-l.rng.IntN(among)]}
		target := keys.Path(w.key, "wait", "true", "waitTimeout", "0",
			"recursive", fmt.Sprint(w.recursive), "waitIndex", fmt.Sprint(w.from))
		var err error
		w.got, err = l.pandos[i%2].Do(cluster.Patience, http.MethodGet, target, nil)
		must.Succeed(l.t, err)
		watches[i] = w
	}
	l.learn()
	for _, w := range watches {
		l.judge(w)
	}
}

func (l *quietLife) judge(w quietWatch) {
	if w.got.ErrorCode == 401 {
		return
	}
	if !w.got.OK() || w.from <= l.restored {
		l.t.Fatalf("%+v; the last restore was at %d", w, l.restored)
	}
	if w.from+shortEvents < w.got.Index {
		l.waited++
	}
	first := slices.IndexFunc(l.events, w.finds)
	switch {
	case first >= 0 && (w.got.Node == nil || w.got.Node.ModifiedIndex != l.events[first].Node.ModifiedIndex):
		l.t.Fatalf("%+v has missed %s %+v", w, l.events[first].Action, l.events[first].Node)
	case first < 0 && w.got.Node != nil && w.got.Node.ModifiedIndex <= w.got.Index:
		l.t.Fatalf("%+v has got an event that the model lacks", w)
	}
}

// finds reports whether an event is for the watch, and happened before the member accepted the watch.
func (w quietWatch) finds(e keys.Event) bool {
	if e.Node.ModifiedIndex < w.from || e.Node.ModifiedIndex > w.got.Index {
		return false
	}
	if strings.HasPrefix(w.key, e.Node.Key+"/") {
		return (e.Action == "delete" || e.Action == "expire") && e.PrevNode.Dir
	}
	return e.Node.Key == w.key || (w.recursive && strings.HasPrefix(e.Node.Key, w.key+"/"))
}
