package v3

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"

	"pando/internal/security/access"
	v2auth "pando/internal/security/auth"
	"pando/internal/v3db"
	"pando/store"
	"pando/store/share"
	"pando/test/harness/moments"
	"pando/test/harness/must"
)

// Only v2 has passwords, and a share ends with keep=v2 while a stranger creates a watch of it. The
// watch never gets the deletion of v3's copy, which has the previous values.
func TestWatchBesideTheEndOfAShare(t *testing.T) {
	moments.Each(t, func(t *testing.T, m *moments.Moment) {
		synctest.Test(t, func(t *testing.T) { watchBesideTheEndOfAShare(t, m) })
	})
}

func watchBesideTheEndOfAShare(t *testing.T, m *moments.Moment) {
	v2 := unreplicated{store.New(store.Options{})}
	sharing := share.New(v2.Store)
	o := Options{Logger: zap.NewNop(), ProgressInterval: time.Hour}
	d := v3db.New(filepath.Join(t.TempDir(), "db"), sharing, v3db.Options{Logger: o.Logger})
	defer d.Close()
	o.Guard = access.New(access.Options{Member: v2, V2: v2auth.NewService(v2, o.Logger), V3: d.Users()})
	must.Succeed(t, d.Begin(0, 4, false))
	must.Succeed(t, d.Open(5, 1))
	must.Return(t)(d.Share(6, 1, share.Begins("/s", "")))
	v2.Apply(7, 1, store.Command{Method: store.MethodPut, Path: "/2/enabled", Val: "true"})
	applyAt(t, d, 8, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("/s/k"), Value: []byte("secret")}})

	m.Change = func() {
		_, deletions := sharing.EndKeeping(9, 1, share.EndsGuarded("/s", share.KeepV2))
		v2.NoteRemovedInV3("/s", d.RevisionWithout("/s"))
		must.Succeed(t, d.Mirror(9, 1, deletions, nil))
	}
	w := &interruptedWatch{Moment: m, request: &pb.WatchCreateRequest{Key: []byte("/s/k"), PrevKv: true}}
	w.run(t, d, o)
	if w.events > 0 {
		t.Errorf("a watch that was created at revision %d got the deletion", w.created)
	}
}

// unreplicated is a member that has only a store. The test applies its entries.
type unreplicated struct{ *store.Store }

func (unreplicated) ReadBarrier(context.Context) error { return nil }

func (unreplicated) Do(context.Context, store.Command) (store.Result, error) {
	return store.Result{}, errors.ErrUnsupported
}
