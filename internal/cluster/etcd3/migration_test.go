package etcd3

import (
	"fmt"
	"net/http"
	"testing"

	"pando/internal/member/outcome"
	"pando/store"
	"pando/store/compat"
	"pando/test/harness/inprocess"
)

func TestMarkStaysUntilAllRunPando(t *testing.T) {
	m, hosts, ctx := inprocess.Serving(t), inprocess.Hosts{}, t.Context()
	m.Add(2)
	m.Publish(2, store.LevelEtcd)
	m.Put("/0/version", "3.5.0")
	runs := func(p Program) {
		hosts["m2.invalid:2380"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Etcd-Cluster-ID", fmt.Sprintf("%x", m.ClusterID()))
			writeJSON(w, p)
		})
	}
	g := NewMigration(New(Options{Cluster: m.Compat, Member: m, Client: hosts.Client(), Logger: m.Log}), m)
	if g.SetFlag(ctx); m.View().MarkedBesideEtcd3() {
		t.Fatal("marked although no etcd was heard")
	}
	m.Compat.Hear("3.5.13")
	if g.SetFlag(ctx); !m.View().MarkedBesideEtcd3() || m.Compat.Heard() {
		t.Fatal("the mark has not replaced what was heard")
	}
	before := m.View().RaftIndex
	if g.Tend(ctx); m.View().RaftIndex != before {
		t.Error("an idle round has written")
	}

	inprocess.Refused(t, g.Finish(ctx), outcome.Conflict, "member 2 (m2) does not answer")
	runs(Program{Server: "3.5.13", Cluster: "3.5.0"})
	inprocess.Refused(t, g.Finish(ctx), outcome.Conflict, "member 2 (m2) runs etcd 3.5.13")
	runs(Program{Server: "3.5.0", Cluster: "3.5.0", Pando: "1.1.0"})
	m.Publish(2, compat.Own)
	if err := g.Finish(ctx); err != nil || m.Compat.Migrating() {
		t.Fatalf("the move has not ended: %v", err)
	}
	m.Compat.Hear("3.5.13")
	if g.Resumed(); m.Compat.Migrating() {
		t.Error("a restart begins the move again")
	}
}

func TestFinishFailsWhileAStoppedMoveHasLimits(t *testing.T) {
	m := inprocess.Serving(t)
	m.Add(2)
	m.Publish(inprocess.First, compat.Own)
	m.Publish(2, store.LevelEtcd)
	m.Put("/0/version", "3.4.0")
	e, _ := beside(t, m)
	g := NewMigration(e, m)
	inprocess.Refused(t, g.Finish(t.Context()), outcome.Conflict, "member 2 (m2) does not answer")
	m.Publish(2, compat.Own)
	inprocess.Must(t, g.Finish(t.Context())) // the member may be down again
}
