package content

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.uber.org/zap"

	"pando/test/harness/must"
)

// ChangeSnapshot edits the v2 store in the newest snapshot of a stopped etcd.
func ChangeSnapshot(t testing.TB, dir string, change func(state map[string]any)) {
	files := snap.New(zap.NewNop(), filepath.Join(dir, "member", "snap"))
	newest, err := files.Load()
	must.Succeed(t, err)
	var state map[string]any
	must.Succeed(t, json.Unmarshal(newest.Data, &state))
	change(state)
	newest.Data, err = json.Marshal(state)
	must.Succeed(t, err)
	must.Succeed(t, files.SaveSnap(newest))
}
