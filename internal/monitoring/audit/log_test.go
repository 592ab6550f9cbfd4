package audit

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// settle waits until the writer has dealt with all records.
func (n *node) settle() {
	n.log.sealAll(false)
	server.Until(n.t, "empty queues", func() bool {
		n.log.mu.Lock()
		defer n.log.mu.Unlock()
		return !slices.ContainsFunc(n.log.tracks[:], func(ln track) bool { return ln.queued > 0 })
	})
}

func (n *node) files() (names []string, size int64) {
	names, _ = filepath.Glob(filepath.Join(n.options.Dir, "*"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return names, size
}

func TestFloodsPushOutOnlyTheirOwnKind(t *testing.T) {
	const size = 256 << 10
	m := newGroup(t, 1, Options{Size: size}).members[0]
	m.apply(set("/change"))
	m.apply(Record{Action: "user-add", Key: "bob"})
	for i := range 3000 {
		m.apply(Record{Flags: KeyV2 | Renewal, Key: fmt.Sprint("/lock", i)})
		m.log.Refused(set("/denied"), ann)
	}
	m.settle()
	if lines, _ := m.history(Query{}); lines[0].Key != "/change" || lines[1].Key != "bob" || len(lines) > 1000 {
		t.Errorf("%d records, beginning with %+v", len(lines), lines[:2])
	}
	for i := range 20_000 {
		m.apply(set(fmt.Sprint("/k", i)))
	}
	m.settle()
	lines, gaps := m.history(Query{})
	if _, got := m.files(); got > size || got < size/2 {
		t.Errorf("the files have %d bytes, and may have %d", got, size)
	}
	if lines[0].Key != "bob" || lines[len(lines)-1].Key != "/k19999" || !strings.Contains(gaps, "gap: changes before") {
		t.Errorf("from %+v to %+v, gaps %q", lines[0], lines[len(lines)-1], gaps)
	}
	m.stop()
	m.options.Size = size / 4
	m.start(m.entry)
	if _, got := m.files(); got > size/4 {
		t.Errorf("the files have %d bytes after the size was reduced to %d", got, size/4)
	}
}

func TestAFullDiskLeavesAGap(t *testing.T) {
	var full atomic.Bool
	m := newGroup(t, 1, Options{Size: roomy, FS: fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
		if c.Grows && full.Load() {
			return syscall.ENOSPC
		}
		return nil
	})}).members[0]
	for _, key := range []string{"/before", "/lost", "/after"} {
		full.Store(key == "/lost")
		m.apply(set(key))
		m.settle()
	}
	m.want(allV2, "/before ann m1, /after ann m1", "gap: changes between")
	if files, stream := m.log.Dropped(); files != 1 || stream != 0 {
		t.Errorf("%d records and %d lines count as dropped", files, stream)
	}
}

func TestAStuckDiskHoldsUpNothing(t *testing.T) {
	unstuck := make(chan struct{})
	m := newGroup(t, 1, Options{Size: roomy, FS: fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
		if c.Kind == fsystest.MkdirAll {
			<-unstuck
		}
		return nil
	})}).members[0]
	m.apply(set("/queued"))
	for range 2 * layout[changes].queue / maxKey {
		m.apply(set(strings.Repeat("x", maxKey)))
	}
	// There may be several gaps: a block that is sealed before it is full may still fit into the queue.
	if lines, gaps := m.history(Query{Keys: KeyV2, Key: "/queued"}); len(lines) != 1 || !strings.Contains(gaps, "gap") {
		t.Errorf("got %+v with gaps %q", lines, gaps)
	}
	close(unstuck)
	m.settle()
	if _, size := m.files(); size > int64(layout[changes].queue+2*maxBlock) {
		t.Errorf("%d bytes have waited in memory", size)
	}
	kept, _ := m.history(allV2)
	if dropped, _ := m.log.Dropped(); len(kept)+int(dropped) != 1+2*layout[changes].queue/maxKey {
		t.Errorf("%d records are kept, and %d count as dropped", len(kept), dropped)
	}
}

func TestDamageIsReportedAndInventsNothing(t *testing.T) {
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	m := newGroup(t, 1, Options{Size: roomy}).members[0]
	const records = 20
	for i := range records {
		m.apply(set(fmt.Sprint("/k", i+1)))
		m.log.sealAll(false)
	}
	m.settle()
	names, _ := m.files()
	whole, _ := os.ReadFile(names[0])
	for round := range 300 {
		data, at := slices.Clone(whole), random.IntN(len(whole))
		switch round % 3 {
		case 0:
			data[at] ^= 1 << random.IntN(8)
		case 1:
			data = data[:at]
		default:
			clear(data[min(at, len(data)/2):])
		}
		if err := os.WriteFile(names[0], data, 0o600); err != nil {
			t.Fatal(err)
		}
		lines, gaps := m.history(allV2)
		invented := slices.ContainsFunc(lines, func(l Line) bool { return l.Key != fmt.Sprint("/k", l.Index) })
		if invented || len(lines) == records || !strings.Contains(gaps, "gap") {
			t.Fatalf("round %d at %d: %+v, gaps %q", round, at, lines, gaps)
		}
		eachRecord(string(data[min(at, len(data)):]), func(*Record, string) bool { return true }) // as from a peer
	}
}

func TestFilesOfAReplacedLogAreRemoved(t *testing.T) {
	m := newGroup(t, 1, Options{Size: roomy}).members[0]
	m.apply(set("/old"))
	m.stop()
	m.entry = 0
	m.start(0)
	m.apply(set("/new"))
	m.want(allV2, "/new ann m1")
}

func TestARecordCostsNoAllocation(t *testing.T) {
	m, r := newGroup(t, 1, Options{Size: roomy}).members[0], set("/a")
	if n := testing.AllocsPerRun(10_000, func() {
		m.log.Expect(7, ann)
		r.Entry++
		r.SetClient(m.log.Caller(7))
		m.log.Add(&r)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestTheStreamFollowsARotation(t *testing.T) {
	name := filepath.Join(t.TempDir(), "audit.log")
	m := newGroup(t, 1, Options{Stream: name}).members[0]
	await := func(key, encoded string) {
		m.apply(set(key))
		server.Until(t, "one line with "+encoded, func() bool {
			text, _ := os.ReadFile(name)
			lines := string(text)
			return strings.Contains(lines, encoded) && strings.Count(lines, "\n") == 1 && text[0] == '{'
		})
	}
	await("/a\n\x1b\x7f\u009b\u202e<b>\xff", `"key":"/a\n\u001b\u007f\u009b\u202e\u003cb\u003e`+"\ufffd\"")
	for i, rotate := range []func() error{
		func() error { return os.Rename(name, name+".1") },
		func() error { return os.Truncate(name, 0) },
	} {
		if err := rotate(); err != nil {
			t.Fatal(err)
		}
		await(fmt.Sprint("/k", i), fmt.Sprint("/k", i))
	}
}

func TestABlockedStreamMarksItsGap(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	m := newGroup(t, 1, Options{Stream: name}).members[0]
	for range 4 * layout[refusals].queue / maxKey {
		m.log.Refused(set(strings.Repeat("x", maxKey)), ann)
	}
	m.apply(set("/change"))
	gap, change := false, false
	for lines := bufio.NewScanner(pipe); !(gap && change) && lines.Scan(); {
		var l Line
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			t.Fatal(err)
		}
		gap, change = gap || l.Action == "gap", change || l.Key == "/change"
	}
	if _, dropped := m.log.Dropped(); !gap || !change || dropped == 0 {
		t.Errorf("gap %v, change %v, %d lines count as dropped", gap, change, dropped)
	}
}
