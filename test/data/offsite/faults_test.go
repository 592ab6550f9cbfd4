//go:build long

package offsite

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

func down(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	w.WriteHeader(http.StatusServiceUnavailable)
}

func hangs(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func only(method string, f bucket.Fault) bucket.Fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == method && strings.HasSuffix(r.URL.Path, ".age") {
			f(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}
}

var faults = map[string]bucket.Fault{
	"is down":        down,
	"hangs":          hangs,
	"stores nothing": only("PUT", func(http.ResponseWriter, *http.Request, http.Handler) {}),
	"loses answers": only("PUT", func(_ http.ResponseWriter, r *http.Request, store http.Handler) {
		store.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	}),
	"cuts uploads": only("PUT", func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		r.Body = io.NopCloser(io.LimitReader(r.Body, r.ContentLength/2))
		store.ServeHTTP(w, r)
	}),
	"alters objects": only("GET", func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		answer := httptest.NewRecorder()
		store.ServeHTTP(answer, r)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		_, _ = w.Write(bytes.Replace(answer.Body.Bytes(), []byte("age-"), []byte("AGE-"), 1))
	}),
}

func TestStoreFails(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b)
	want := uint64(1)
	for name, fault := range faults {
		t.Log("the store", name)
		before := failures(t, s)
		b.Fail(fault)
		server.Put(t, s.Endpoint, fmt.Sprint("/", want), "v")
		written := float64(time.Now().UnixMicro()) / 1e6
		want++
		poll(t, "a failure", func() bool { return failures(t, s) > before })
		if name != "loses answers" && server.Metric(t, s.Endpoint, success) > written {
			t.Error("it counts as a success")
		}
		b.Fail(nil)
		awaitUpload(t, s)
		if got := inspect(t, b).Keys; got != want {
			t.Fatalf("%d keys instead of %d", got, want)
		}
	}
	for _, name := range b.Objects("") {
		b.Remove(name)
	}
	awaitUpload(t, s)
	if got := inspect(t, b).Keys; got != want {
		t.Fatalf("an emptied bucket got %d keys instead of %d", got, want)
	}

	b.Fail(hangs)
	server.Put(t, s.Endpoint, "/k", "last")
	_ = s.Stop() // it ends by the signal
	s.Said(t, "stopped:")
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags("--backup-dir", t.TempDir())})
	s.AwaitLog(t, "wrote a backup")
}

// The new base has several parts, and the tools for a file can read it.
func TestEntriesLeaveTheLog(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b, "--snapshot-count=5", "--max-wals=1", "--max-snapshots=1")
	b.Fail(down)
	server.Put(t, s.Endpoint, "/k", "second")
	poll(t, "a failure", func() bool { return failures(t, s) > 1 })
	n, value := 0, make([]byte, 256<<10)
	server.Until(t, "the end of the first segment", func() bool {
		rand.Read(value)
		n++
		server.Put(t, s.Endpoint, fmt.Sprint("/", n%25), hex.EncodeToString(value))
		first, _ := filepath.Glob(filepath.Join(s.Dir, "member/wal/0000000000000000-*"))
		return first == nil && n >= 25
	})
	b.Fail(nil)
	awaitUpload(t, s)
	bases := b.Objects("base")
	if got := inspect(t, b).Keys; got != 26 || len(bases) != 2 {
		t.Fatalf("%d keys in %v", got, bases)
	}
	text, err := os.ReadFile(b.Key)
	must.Succeed(t, err)
	keys, err := age.ParseIdentities(bytes.NewReader(text))
	must.Succeed(t, err)
	restore := exec.Command(server.Build(t), "restore", "-", "--data-dir", t.TempDir())
	restore.Stdin, err = age.Decrypt(bytes.NewReader(b.Get(bases[1])), keys...)
	must.Succeed(t, err)
	must.Succeed(t, restore.Run())
}

func TestRemovalAndAClockThatJumps(t *testing.T) {
	t.Parallel()
	b, clock := bucket.Start(t), server.NewFaultSocket()
	s := server.Start(t, server.Options{
		Binary: server.BuildFaults(t), Args: b.Flags("--backup-keep=2"), Env: []string{clock.Env(server.Faults{})},
	})
	awaitUpload(t, s)
	first := path.Dir(b.Objects("base")[0])
	b.Put(first+"/notes", []byte("foreign"))
	jump := func(years time.Duration) {
		before := strings.Count(s.Log(), "began a chain")
		must.Succeed(t, clock.Set(server.Faults{Clock: years * 365 * 24 * time.Hour}))
		server.Until(t, "a new chain", func() bool { return strings.Count(s.Log(), "began a chain") > before })
	}
	b.Fail(only("DELETE", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusForbidden) }))
	jump(1)
	jump(2)
	s.AwaitLog(t, "cannot remove old")
	awaitUpload(t, s)
	b.Fail(nil)
	jump(3)
	poll(t, "the removal", func() bool { return slices.Equal(b.Objects(first), []string{first + "/notes"}) })
	jump(-1)
	server.Put(t, s.Endpoint, "/k", "last")
	awaitUpload(t, s)
	s.Kill()
	expectValue(t, server.Start(t, server.Options{Args: b.Flags("--restore=latest")}), "last")
}

func TestFiftyElections(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	c := three(t)
	c.StartAll(b.Flags("--backup-keep=2")...)
	all := processes(c.Members()...)
	awaitUpload(t, all...)
	first := b.Objects("base")[0]
	clients := []*clientv3.Client{content.Connect(t, all[0].Endpoint), content.Connect(t, all[1].Endpoint), content.Connect(t, all[2].Endpoint)}
	for n := range 50 {
		server.Eventually(t, "the next leader", func() error {
			put, err := clients[n%3].Put(server.Context(t), fmt.Sprint(n), "v")
			if err != nil {
				return err
			}
			for _, client := range clients {
				if _, err = client.MoveLeader(server.Context(t), put.Header.MemberId); err == nil {
					break
				}
			}
			return err
		})
		timing.Hold(time.Duration(n) * 2 * time.Millisecond) // so that terms end at all steps
	}
	awaitUpload(t, all...)
	if got := inspect(t, b).V3.Keys; got != 50 || b.Objects("base")[0] != first {
		t.Errorf("%d keys in %v", got, b.Objects("base"))
	}
	for _, s := range all {
		if strings.Contains(s.Log(), "another cluster writes") {
			t.Error("an earlier leader was taken for another cluster")
		}
	}
}

func TestKeepGovernsOnlyTheBucket(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b, "--backup-every=60", "--backup-keep=2")
	s.Said(t, "counts as milliseconds", "keeps backups for 1d")
	first := b.Objects("base")[0]
	began := time.Now()
	server.Until(t, "many chains", func() bool {
		return time.Since(began) > 2*time.Second && strings.Count(s.Log(), "began a chain") > 5
	})
	s.Kill()
	if b.Objects("base")[0] != first {
		t.Fatal("a chain of today was removed")
	}
	b.URL += "&keep=2s"
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags("--backup-every=1s", "--backup-keep=0")})
	s.Said(t, "keeps backups for 2s")
	poll(t, "the removal", func() bool { return b.Objects(path.Dir(first)) == nil })
}
