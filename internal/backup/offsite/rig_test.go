package offsite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/backup"
	"pando/internal/host/fsys"
	"pando/internal/member/verdict"
	"pando/raft/wal"
	"pando/snapshot"
	"pando/store"
	"pando/test/harness/bucket"
	"pando/test/harness/inprocess"
	"pando/test/harness/must"
)

// rig is a real member whose leader the test drives step by step, with a directory as its bucket.
type rig struct {
	*inprocess.Member
	directory
	t       *testing.T
	leader  *leader
	bucket  *Bucket
	written int64

	deposed, differs, damaged bool
	mark                      string
	// aroundPut runs in place of an upload, which it may carry out.
	aroundPut func(name string, put func() error) error
}

func newRig(t *testing.T) *rig {
	r := &rig{Member: inprocess.Serving(t), directory: directory(t.TempDir()), t: t, mark: "MARK"}
	var err error
	r.bucket, err = Open("file://"+string(r.directory), bucket.NewKey(t))
	must.Succeed(t, err)
	r.bucket.store = r
	w := NewWriter(Options{
		Offsite: config.Offsite{Every: time.Hour, Keep: 2}, Bucket: r.bucket, Member: r, Checker: r,
		Mark: func() string { return r.mark }, ReadLog: r.readLog, Scratch: t.TempDir(), Logger: zap.NewNop(),
	})
	r.leader = w.newLeader(r.LeadsIn())
	t.Cleanup(r.leader.abandon)
	r.write()
	return r
}

func (r *rig) readLog(from, to wal.Position, visit func(wal.Entry) error) error {
	file, err := fsys.OS.OpenFile(filepath.Join(r.Config.WALDir, "0000000000000000-0000000000000000.wal"), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	return wal.NewReader(from, to, visit).Read(file)
}

func (r *rig) LeadsIn() uint64 {
	if r.deposed {
		return 0
	}
	return r.Member.LeadsIn()
}

func (r *rig) Verdict() *verdict.Verdict {
	if r.differs {
		return &verdict.Verdict{Member: 1, Findings: map[uint64]verdict.Finding{1: {Kind: verdict.Disputed}}}
	}
	return &verdict.Verdict{}
}

func (r *rig) Image() (snapshot.Backup, error) {
	if r.damaged {
		return nil, errors.New("the database is damaged")
	}
	return r.Member.Image()
}

func (r *rig) put(ctx context.Context, name string, content *io.SectionReader) error {
	put := func() error { return r.directory.put(ctx, name, content) }
	if r.aroundPut == nil {
		return put()
	}
	return r.aroundPut(path.Base(name), put)
}

// write adds one key.
func (r *rig) write() {
	r.written++
	r.Put(fmt.Sprint(store.KeysPrefix, "/", r.written), "v")
	r.leader.Published()
}

// upload adds one key and one log object.
func (r *rig) upload() {
	r.t.Helper()
	r.write()
	must.Return(r.t)(r.leader.round(r.t.Context()))
}

// idle runs a round without a write, and returns a time that its sign of life covers.
func (r *rig) idle() time.Time {
	r.t.Helper()
	covered := (r.leader.points.now() + r.leader.current.offset).time()
	must.Return(r.t)(r.leader.round(r.t.Context()))
	return covered
}

func (r *rig) begin() error {
	var d draft
	defer d.discard()
	_, err := r.leader.begin(r.t.Context(), &d)
	r.leader.drafting = false
	return err
}

// keysAt returns how many keys the bucket has for a time.
func (r *rig) keysAt(at time.Time) (int64, error) {
	state, err := r.bucket.Fetch(r.t.Context(), at, r.t.TempDir())
	if err != nil {
		return 0, err
	}
	found, err := backup.InspectNamed(state.File, backup.Visitor{})
	must.Succeed(r.t, err)
	return found.Keys, nil
}

func (r *rig) expectAll() {
	r.t.Helper()
	if got, err := r.keysAt(time.Time{}); got != r.written {
		r.t.Fatalf("the bucket has %d of %d keys: %v", got, r.written, err)
	}
}

func (r *rig) files(pattern string) []string {
	found, _ := filepath.Glob(r.path(pattern))
	return found
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}
