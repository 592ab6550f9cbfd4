//go:build long

package takeover

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/snapshot"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// From etcd 3.6 on, a learner's v2 index can be higher than its voter's. That makes the voter no old copy.
func TestStoppedMoveWithALearnerWhoseV2IndexIsAhead(t *testing.T) {
	need.Test(t, need.Program("etcd"), need.Program("etcdctl"))
	t.Parallel()
	disk := t.TempDir()
	plan := func(name string) server.Options {
		return server.Options{
			Binary: "etcd", Name: name, Dir: filepath.Join(disk, name), Client: server.FreeAddr(t), Peer: server.FreeAddr(t),
			Args: []string{"--snapshot-count", "5"},
		}
	}
	v, l := plan("voter"), plan("learner")
	l.Bootstrap = []string{
		"--initial-cluster", "voter=http://" + v.Peer + ",learner=http://" + l.Peer, "--initial-cluster-state", "existing",
	}
	voter := server.Start(t, v)
	server.RealEtcdctl(t, "3", "--endpoints", voter.Endpoint, "member", "add", "learner", "--learner", "--peer-urls", "http://"+l.Peer)
	learner := server.Launch(t, l)
	learner.AwaitLog(t, "ready to serve client requests")
	replicate := func(value string) {
		t.Helper()
		server.Send(t, http.MethodPost, voter.Endpoint+"/v3/kv/put", `{"key":"aw==","value":"`+value+`"}`)
		server.Until(t, "the write at the learner", func() bool {
			_, text := server.Post(t, learner.Endpoint+"/v3/kv/range", `{"key":"aw==","serializable":true}`)
			return strings.Contains(text, `"value":"`+value+`"`)
		})
	}
	for _, digit := range "0123456789" { // each member writes a snapshot
		replicate("old" + string(digit))
	}
	must.Succeed(t, learner.Stop(), voter.Stop())
	labelAs37(t, v.Dir)
	labelAs37(t, l.Dir)
	raiseV2Index(t, l.Dir)

	v.Binary, l.Binary = "", ""
	learner = server.Launch(t, l)
	server.AwaitAnswer(t, learner.Endpoint+"/v2/members", http.StatusOK, v.Client)
	voter = server.Start(t, v)
	replicate("new1")

	must.Succeed(t, voter.Stop())
	image := v
	image.Dir += ".image"
	must.Run(t, "cp", "-Rp", v.Dir, image.Dir)
	voter = server.Start(t, v)
	replicate("new2")
	voter.Kill()
	server.Launch(t, image).Exits(t, 1, "is an old copy")
}

// labelAs37 changes the cluster version in a directory's database.
func labelAs37(t *testing.T, dir string) {
	db, err := bolt.Open(datadir.InMember(dir, datadir.Snap, datadir.Database), 0o600, nil)
	must.Succeed(t, err)
	must.Succeed(t, db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("cluster")).Put([]byte("clusterVersion"), []byte("3.7.0"))
	}), db.Close())
}

// raiseV2Index rewrites a directory's newest snapshot. etcd 3.7 builds a new v2 tree for each snapshot, so
// the index there depends on when the snapshot was taken.
func raiseV2Index(t *testing.T, dir string) {
	dir = datadir.InMember(dir, datadir.Snap)
	newest, err := snapshot.Newest(fsys.OS, dir, func(_, _ uint64) bool { return true }, zap.NewNop())
	must.Succeed(t, err)
	tree, err := io.ReadAll(newest)
	must.Succeed(t, err, newest.Close())
	tree = regexp.MustCompile(`"CurrentIndex":\d+`).ReplaceAll(tree, []byte(`"CurrentIndex":50`))
	_, err = snapshot.Write(fsys.OS, dir, newest.Meta, payload(tree), func() error { return nil })
	must.Succeed(t, err)
}

// payload is a snapshot.Payload in memory.
type payload []byte

func (p payload) WriteTo(w io.Writer) (int64, error) { return bytes.NewReader(p).WriteTo(w) }
