package share

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// startShared starts a server that shares the directory.
func startShared(t *testing.T, o server.Options) (*both, *server.Server) {
	t.Helper()
	b, s := newBoth(t), server.Start(t, o)
	b.use(s.Endpoint)
	if a := share(t, s.Endpoint, shared); !a.OK() {
		t.Fatal(a)
	}
	return b, s
}

// commit carries out a transaction, which has to succeed.
func (b *both) commit(ops ...clientv3.Op) *clientv3.TxnResponse {
	b.t.Helper()
	r, err := b.v3.Txn(b.t.Context()).Then(ops...).Commit()
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// putMany writes keys into the directory through v3, a hundred at a time.
func (b *both) putMany(hundreds int) {
	b.t.Helper()
	for i := range hundreds {
		var ops []clientv3.Op
		for j := range 100 {
			key := fmt.Sprintf("/s/many/%d/%d", i, j)
			ops, b.want[key] = append(ops, clientv3.OpPut(key, "1")), "1"
		}
		b.commit(ops...)
	}
}

// TestEmptyRangeDeletesNothing: deleting an empty range makes no room for a key below or above.
func TestEmptyRangeDeletesNothing(t *testing.T) {
	t.Parallel()
	b, _ := startShared(t, server.Options{})
	b.commit(clientv3.OpPut("/s/a/b", "1"))
	b.want["/s/a/b"] = "1"
	for _, end := range []string{"/s/a/b", "/"} {
		for _, key := range []string{"/s/a/b/c", "/s/a"} {
			nothing := clientv3.OpDelete("/s/a/b", clientv3.WithRange(end))
			if _, err := b.v3.Txn(t.Context()).Then(nothing, clientv3.OpPut(key, "2")).Commit(); err == nil {
				t.Errorf("%s is accepted after a deletion up to %s", key, end)
			}
			b.check(key)
		}
	}
}

// TestStreamGetsWholeEntry: a v2 stream gets all events of an entry that overflows the history.
func TestStreamGetsWholeEntry(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	b.putMany(50)
	client := http.Client{Timeout: server.Patience}
	stream, err := client.Get(s.Endpoint + keys.Path(shared, "wait", "true", "recursive", "true", "stream", "true"))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	b.commit(clientv3.OpDelete("/s/", clientv3.WithPrefix()))
	lines := bufio.NewScanner(stream.Body)
	for i := range len(b.want) {
		if !lines.Scan() || !strings.Contains(lines.Text(), `"action":"delete"`) {
			t.Fatalf("event %d: %q, %v", i, lines.Text(), lines.Err())
		}
	}
}

var (
	halfMiB    = strings.Repeat("x", 512<<10)
	smallQuota = server.Options{Args: []string{"--quota-backend-bytes", fmt.Sprint(4 << 20)}}
)

// TestQuotaCountsWhatIsWritten: small requests that would write much are refused.
func TestQuotaCountsWhatIsWritten(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, smallQuota)
	for i := range 10 {
		server.Put(t, s.Endpoint, fmt.Sprint("/large/", i), halfMiB)
	}
	if a := share(t, s.Endpoint, "/large"); a.Status != http.StatusServiceUnavailable {
		t.Errorf("sharing more than the quota: %v", a)
	}
	var again []clientv3.Op
	for i := range 5 {
		b.commit(clientv3.OpPut(fmt.Sprint(i), halfMiB))
		again = append(again, clientv3.OpPut(fmt.Sprint(i), "", clientv3.WithIgnoreValue()))
	}
	if _, err := b.v3.Txn(t.Context()).Then(again...).Commit(); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("writing the values again: %v", err)
	}
}

// TestQuotaHoldsForV2: v2 cannot put more into a share than the quota allows. All else goes on.
func TestQuotaHoldsForV2(t *testing.T) {
	t.Parallel()
	_, s := startShared(t, smallQuota)
	var a *keys.Answer
	for i := range 9 {
		a = server.Do(t, s.Endpoint, http.MethodPut, keys.Path(fmt.Sprint("/s/", i)), "value", halfMiB)
	}
	if a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), "database space exceeded") {
		t.Errorf("beyond the quota: %d %.200s", a.Status, a.Body)
	}
	if a := server.Do(t, s.Endpoint, http.MethodPost, keys.Path(shared), "value", halfMiB); a.OK() {
		t.Error("a POST is accepted")
	}
	server.Put(t, s.Endpoint, "/elsewhere", halfMiB)
	if a := server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/0"), "ttl", "1000", "refresh", "true"); !a.OK() {
		t.Errorf("a refresh: %v", a)
	}
	if a := server.Do(t, s.Endpoint, http.MethodDelete, keys.Path(shared, "recursive", "true")); !a.OK() {
		t.Errorf("a deletion: %v", a)
	}
}

// TestRoomComesBack: deleted values leave the database of an idle server, which still restarts whole.
func TestRoomComesBack(t *testing.T) {
	need.Long(t)
	t.Parallel()
	b, s := startShared(t, smallQuota)
	ctx := t.Context()
	b.putMany(1)
	for range 6 {
		b.commit(clientv3.OpPut("/s/a", halfMiB), clientv3.OpPut("/s/b", halfMiB))
		deleted := b.commit(clientv3.OpDelete("/s/a"), clientv3.OpDelete("/s/b"))
		if _, err := b.v3.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
		if _, err := b.v3.Defragment(ctx, s.Endpoint); err != nil {
			t.Fatal(err)
		}
	}
	server.Eventually(t, "the database is small", func() error {
		r, err := b.v3.Status(ctx, s.Endpoint)
		if err == nil && r.DbSizeInUse > 1<<20 {
			err = fmt.Errorf("%d bytes are in use", r.DbSizeInUse)
		}
		return err
	})
	s.Kill()
	b.use(server.Start(t, server.Options{Dir: s.Dir}).Endpoint)
	b.check("a kill")
}
