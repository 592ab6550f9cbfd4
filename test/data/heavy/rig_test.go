//go:build long

// Package heavy tests event histories of large v2 values, whose snapshots are written late and lack
// most events.
//
// The last 1,000 events have to survive a kill, a damaged snapshot, a follower's absence, a restore from a
// file, and the way back to etcd. A bucket holds them too, but a restore from a bucket raises the indexes,
// and so refuses all old watchers. The rules for the wait itself are tested in package raft.
package heavy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Setenv("AWS_ACCESS_KEY_ID", bucket.ID)
	os.Setenv("AWS_SECRET_ACCESS_KEY", bucket.Secret)
	os.Exit(netns.Run(m))
}

const (
	history   = 1000 // events
	valueSize = 12 << 10
	// untilWritten is enough writes for the first snapshot, which is due after 1,000, and for its wait.
	untilWritten = 1000 + history + 50
	// lightSnapshot is more than a snapshot with 2 MiB of events has. With all events, it has 25 MB.
	lightSnapshot = 3 << 20
)

// flags make the first snapshot's history heavy, whatever memory the machine has.
var flags = []string{"--snapshot-count=1000", "--memory-limit=2048", "--request-timeout=1m"}

// writes remembers which value was written at each index. All writes go to the directory /dir.
type writes struct {
	mu      sync.Mutex
	numbers map[uint64]int
	count   int
	last    uint64
}

func value(number int) string { return fmt.Sprintf("%0*d", valueSize, number) }

// add overwrites a few keys n times in all. It uses several clients, so that the writes share their syncs.
func (w *writes) add(t *testing.T, endpoint string, n int) {
	t.Helper()
	const clients = 10
	if w.numbers == nil {
		w.numbers = map[uint64]int{}
	}
	c := keys.New(endpoint, clients)
	defer c.Close()
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for number := w.count + client; number < w.count+n; number += clients {
				a, err := c.Do(t.Context(), "PUT", keys.Path(fmt.Sprint("/dir/", client)), keys.Form("value", value(number)))
				if err != nil || !a.OK() {
					t.Errorf("write %d: %.200v, %v", number, a, err)
					return
				}
				w.note(a.Node.ModifiedIndex, number)
			}
		})
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
	w.count += n
}

func (w *writes) note(index uint64, number int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.numbers[index], w.last = number, max(w.last, index)
}

// ownWrites is how many events a server's starts may add, which push out the oldest of the test's.
const ownWrites = 10

// expectHistory fails the test unless a server shows the events of the last writes, with both their values.
func (w *writes) expectHistory(t *testing.T, endpoint string) {
	t.Helper()
	c := keys.New(endpoint, 1)
	defer c.Close()
	for index := w.last - history + 1 + ownWrites; index <= w.last; index++ {
		number, ours := w.numbers[index]
		if !ours {
			continue
		}
		a, err := c.Do(server.Context(t), "GET", keys.Path("/dir", "wait", "true", "recursive", "true", "waitIndex", fmt.Sprint(index)), nil)
		must.Succeed(t, err)
		if !a.OK() || a.Node.ModifiedIndex != index || a.Node.Value != value(number) {
			t.Fatalf("the event at index %d of %d is %.200v", index, w.last, a)
		}
		if a.PrevNode == nil || a.PrevNode.Value != value(w.numbers[a.PrevNode.ModifiedIndex]) {
			t.Fatalf("the event at index %d has the wrong previous value", index)
		}
	}
}

// awaitLightSnapshots waits for n snapshots in a data directory, and returns the name of the newest.
// That one must have been written late.
func awaitLightSnapshots(t *testing.T, dir string, n int) string {
	t.Helper()
	var names []string
	server.Eventually(t, "a snapshot", func() (err error) {
		names, err = filepath.Glob(filepath.Join(dir, "member", "snap", "*.snap"))
		if len(names) < n {
			return errors.New("there are only " + strings.Join(names, ", "))
		}
		return err
	})
	newest := names[len(names)-1]
	if size := len(must.Read(t, newest)); size > lightSnapshot {
		t.Fatalf("%s has %d bytes, so it repeats the history", newest, size)
	}
	return newest
}
