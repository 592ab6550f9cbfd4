package machine

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
	"pando/store"
)

// testLog is a log that begins at index 1, all in term 1.
type testLog []*raftpb.Entry

func (l *testLog) add(kind raftpb.EntryType, data []byte) {
	*l = append(*l, &raftpb.Entry{Type: &kind, Index: new(uint64(len(*l) + 1)), Data: data})
}

func (l *testLog) v2(c store.Command) { l.add(raftpb.EntryNormal, c.Marshal()) }

func (l *testLog) v3(r *pb.InternalRaftRequest) {
	r.Header = &pb.RequestHeader{ID: 1}
	data, _ := proto.Marshal(r) // the requests of the tests are valid
	l.add(raftpb.EntryNormal, data)
}

// change adds a membership change. marks are further fields of the member's JSON.
func (l *testLog) change(kind raftpb.ConfChangeType, id uint64, marks string) {
	context := fmt.Appendf(nil, `{"id":%d,"peerURLs":["http://m%d"]%s}`, id, id, marks)
	data, _ := proto.Marshal(&raftpb.ConfChange{Type: &kind, NodeId: &id, Context: context})
	l.add(raftpb.EntryConfChange, data)
}

// start adds what member 1 writes when it starts at a level.
func (l *testLog) start(level int) {
	l.v2(store.Command{Method: store.MethodPut, Path: "/0/members/1/attributes", Val: fmt.Sprintf(`{"name":"m1","pando":%d}`, level)})
}

// newLog is the beginning of a cluster of one.
func newLog(level int, version string) *testLog {
	l := &testLog{}
	l.change(raftpb.ConfChangeAddNode, 1, "")
	l.start(level)
	l.v2(store.Command{Method: store.MethodPut, Path: "/0/version", Val: version, OpensV3: level > store.LevelEtcd})
	return l
}

// disk is what a member has stored beside its log.
type disk struct {
	snapshot []byte
	index    uint64 // of the snapshot
	database []byte
}

// replica drives a Machine as package raft does.
type replica struct {
	*Machine
	t       *testing.T
	log     *testLog
	applied uint64
	disk    disk
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// boot starts a replica from a disk. It applies nothing yet.
func boot(t *testing.T, log *testLog, d disk) *replica {
	t.Helper()
	file, s := filepath.Join(t.TempDir(), "db"), store.New(store.Options{})
	m := New(Options{Store: s, Database: file, V3: v3db.Options{Logger: zap.NewNop()}, Logger: zap.NewNop()})
	t.Cleanup(func() { must(t, m.Database().Close()) })
	if d.database != nil {
		must(t, os.WriteFile(file, d.database, 0o600))
	}
	if d.snapshot != nil {
		d.restore(t, s)
	}
	m.Preview((*log)[d.index:])
	must(t, m.Restored(d.index, uint64(len(*log))))
	m.Publish(d.index, 1)
	return &replica{Machine: m, t: t, log: log, applied: d.index, disk: d}
}

// catchUp applies the rest of the log as one batch, and returns the last result.
func (r *replica) catchUp(replay bool) (result any, err error) {
	for _, e := range (*r.log)[r.applied:] {
		switch {
		case e.GetType() == raftpb.EntryConfChange:
			var cc raftpb.ConfChange
			must(r.t, proto.Unmarshal(e.GetData(), &cc))
			result = r.ApplyConfChange(&cc)
		case replay:
			err = r.Replay(e.GetIndex(), 1, e.GetData())
		default:
			_, result, err = r.Apply(e.GetIndex(), 1, e.GetData())
		}
		if err != nil {
			return nil, err
		}
		r.applied++
	}
	r.Publish(r.applied, 1)
	r.Notify()
	return result, nil
}

func (r *replica) mustCatchUp() any {
	r.t.Helper()
	result, err := r.catchUp(false)
	must(r.t, err)
	return result
}

func bytesOf(t *testing.T, from io.WriterTo) []byte {
	t.Helper()
	var b bytes.Buffer
	_, err := from.WriteTo(&b)
	must(t, err)
	return b.Bytes()
}

// commit makes the database durable, as bbolt does by itself from time to time.
func (r *replica) commit() {
	pages := r.Database().Pages()
	r.disk.database = bytesOf(r.t, pages)
	must(r.t, pages.Close())
}

func (r *replica) takeSnapshot() {
	r.disk.snapshot, r.disk.index = bytesOf(r.t, r.Image()), r.applied
	r.commit()
}

// databaseFile writes the durable database into a new file.
func (r *replica) databaseFile() string {
	file := filepath.Join(r.t.TempDir(), "db")
	must(r.t, os.WriteFile(file, r.disk.database, 0o600))
	return file
}

// installFrom takes a snapshot from a leader.
func (r *replica) installFrom(leader *replica) {
	leader.takeSnapshot()
	install, err := r.Prepare(bytes.NewReader(leader.disk.snapshot))
	must(r.t, err)
	install()
	must(r.t, r.InstallDatabase(leader.databaseFile()))
	r.applied, r.disk = leader.applied, leader.disk
	r.Publish(r.applied, 1)
}

// bucket reads a bucket of the database.
func (r *replica) bucket(name string) map[string]string {
	r.commit()
	db, err := bolt.Open(r.databaseFile(), 0o600, &bolt.Options{ReadOnly: true})
	must(r.t, err)
	defer db.Close()
	content := map[string]string{}
	must(r.t, db.View(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte(name)).ForEach(func(key, value []byte) error {
			content[string(key)] = string(value)
			return nil
		})
	}))
	return content
}

// restore gives a store the disk's snapshot.
func (d disk) restore(t testing.TB, s *store.Store) {
	t.Helper()
	install, err := s.Prepare(bytes.NewReader(d.snapshot))
	if err != nil {
		t.Fatal(err)
	}
	install()
}
