package machine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/v3db"
	"pando/store"
	"pando/store/share"
)

var (
	putShared    = store.Command{Method: store.MethodPut, Path: "/1/s/a", Val: "secret"}
	deleteShared = store.Command{Method: store.MethodDelete, Path: "/1/s", Dir: true, Recursive: true}
)

// diskAfter is the disk of a member that has taken a snapshot after these commands.
func diskAfter(t *testing.T, commands ...store.Command) disk {
	log := newLog(store.LevelChecked, "3.4.0")
	for _, c := range commands {
		log.v2(c)
	}
	r := boot(t, &testLog{}, disk{})
	r.log = log
	r.mustCatchUp()
	r.takeSnapshot()
	return r.disk
}

// withoutV3 replaces the database as `etcdctl backup` does without --with-v3.
func (d disk) withoutV3(t *testing.T) disk {
	file := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(file, 0o600, &bolt.Options{NoSync: true})
	must(t, err)
	must(t, db.Update(func(tx *bolt.Tx) error {
		meta, err := tx.CreateBucket([]byte("meta"))
		must(t, err)
		return meta.Put([]byte("consistent_index"), make([]byte, 8))
	}))
	must(t, db.Close())
	d.database, err = os.ReadFile(file)
	must(t, err)
	return d
}

// byEtcdutl makes the snapshot what the backup command of 3.5 leaves of one by Pando 1.0.
func (d disk) byEtcdutl(t *testing.T, version int) disk {
	var image map[string]any
	must(t, json.Unmarshal(d.snapshot, &image))
	children := func(node any) map[string]any { return node.(map[string]any)["Children"].(map[string]any) }
	records := children(children(image["Root"])["0"])
	delete(records, "shares")
	delete(image, "PandoShares")
	image["CurrentVersion"] = version
	member := children(children(records["members"])["1"])
	delete(member, "attributes")
	member["raftAttributes"].(map[string]any)["Value"] = `{"peerURLs":["http://use-flag--force-new-cluster:2080"]}`
	var err error
	d.snapshot, err = json.Marshal(image)
	must(t, err)
	return d
}

// checkFirstStart expects the refusal of a copy without --enable-v2, or none if it is "". With the
// flag it expects the ends of these shares.
func (d disk) checkFirstStart(t *testing.T, entries testLog, renumbered bool, refusal string, ends ...string) {
	t.Helper()
	file, s := filepath.Join(t.TempDir(), "db"), store.New(store.Options{})
	must(t, os.WriteFile(file, d.database, 0o600))
	d.restore(t, s)
	o := Options{Store: s, Database: file, V3: v3db.Options{Logger: zap.NewNop()}, Logger: zap.NewNop()}
	mend, err := New(o).MendCopy(entries, renumbered)
	must(t, err)
	isEnd := func(data []byte, dir string) bool {
		end := share.Ends(dir)
		return bytes.Equal(data, end.Marshal())
	}
	if !slices.EqualFunc(mend, ends, isEnd) {
		t.Errorf("with --enable-v2 it adds %q, want the ends of %q", mend, ends)
	}
	o.V2ByDefault = true
	_, err = New(o).MendCopy(entries, renumbered)
	if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
		t.Errorf("without --enable-v2: %v, want the refusal %q", err, refusal)
	}
}

// TestCopyWithFormerShares: without v3's passwords, the keys that v2 still has of a former share are
// served only on request.
func TestCopyWithFormerShares(t *testing.T) {
	const named = "may have guarded the shared /s"
	etcdStarts := store.Command{Method: store.MethodPut, Path: "/0/members/1/attributes", Val: `{"name":"m1"}`}
	for _, c := range []struct {
		name    string
		end     store.Command
		refusal string
		ends    []string
	}{
		{"ended by etcd", etcdStarts, named, []string{"/s"}},
		{"v2's copy removed", share.EndsGuarded("/s", share.KeepV3), named, nil},
		{"v3's copy removed", share.EndsGuarded("/s", share.KeepV2), "", nil},
		{"both copies kept", share.Ends("/s"), "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			original := diskAfter(t, share.Begins("/s", ""), putShared, c.end)
			if bytes.Contains(original.snapshot, []byte("PandoShares")) {
				t.Fatal("the share has not ended")
			}
			original.checkFirstStart(t, nil, false, "")
			for _, renumbered := range []bool{true, false} { // `pando backup --data-dir` hides the renumbering
				original.withoutV3(t).checkFirstStart(t, nil, renumbered, c.refusal, c.ends...)
			}
		})
	}
}

// TestCopyWithUnnamedShares: a copy by etcd 3.5 is refused if Pando 1.0 may have shared its keys.
func TestCopyWithUnnamedShares(t *testing.T) {
	const unnamed = "dropped its list of shares"
	begin := share.Begins("/s", "")
	shared, empty, unshared := diskAfter(t, begin, putShared), diskAfter(t, begin), diskAfter(t, putShared)
	var written, forced testLog
	written.v2(putShared)
	forced.change(raftpb.ConfChangeAddNode, 2, "")
	for _, c := range []struct {
		name              string
		disk              disk
		entries           testLog
		withV3, withoutV3 string
	}{
		{"a shared key", shared.byEtcdutl(t, 3), nil, unnamed, unnamed},
		{"a key in the history", diskAfter(t, begin, putShared, deleteShared).byEtcdutl(t, 3), nil, unnamed, unnamed},
		{"a key in the log", empty.byEtcdutl(t, 3), written, unnamed, unnamed},
		{"no v2 key", empty.byEtcdutl(t, 3), nil, unnamed, ""},
		{"never shared", unshared.byEtcdutl(t, 3), nil, "", unnamed},
		{"etcd's own snapshot", unshared.byEtcdutl(t, 2), nil, "", ""},
		{"started before", shared.byEtcdutl(t, 3), forced, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.disk.checkFirstStart(t, c.entries, false, c.withV3)
			c.disk.withoutV3(t).checkFirstStart(t, c.entries, false, c.withoutV3)
		})
	}
}
