package member_test

import (
	"context"
	"testing"

	"pando/internal/member/outcome"
	"pando/internal/member/v3gate"
	"pando/internal/network/peer"
	"pando/store"
	"pando/test/harness/inprocess"
)

func gateOf(t *testing.T, m *inprocess.Member) *v3gate.Gate {
	return v3gate.New(t.Context(), m.Member, m.Peers)
}

func TestOnlyAWriteOpensV3(t *testing.T) {
	m := inprocess.Serving(t)
	m.Add(2)
	gate := gateOf(t, m)
	gate.SettleVersion()
	if err := gate.AwaitV3(t.Context()); err != nil || m.View().V3 || m.View().ClusterVersion() != "2.3.0" {
		t.Fatalf("after a read: %v, version %s", err, m.View().ClusterVersion())
	}
	inprocess.Must(t, gate.OpenV3(t.Context()))
	v := m.View()
	if absent, _ := v.Member(2); !m.Database().IsOpen() || v.ClusterVersion() != "3.4.0" || absent.Pando != store.LevelChecked {
		t.Errorf("after a write: version %s, placeholder %+v", v.ClusterVersion(), absent)
	}
	if err := gate.OpenV3(t.Context()); err != nil || m.View().RaftIndex != v.RaftIndex {
		t.Errorf("opened twice: %v", err)
	}
}

func TestEtcdKeepsV3Closed(t *testing.T) {
	m := inprocess.Serving(t)
	m.Add(2)
	m.Publish(2, store.LevelEtcd)
	gate := gateOf(t, m)
	inprocess.Refused(t, gate.OpenV3(t.Context()), outcome.NotCapable, "member m2 last ran etcd")
	if gate.Serves() || m.View().V3 {
		t.Error("the v3 API is offered")
	}
	m.Compat.Hear("3.5.13")
	inprocess.Refused(t, gate.OpenForShares(t.Context()), outcome.NotCapable, "knows no shares")
}

func TestMissingDatabaseIsNotServedAsEmpty(t *testing.T) {
	m := inprocess.Serving(t)
	other := m.Join(2)
	m.Put("/0/version", "3.5.0")
	says := func(status string) *v3gate.Gate {
		other.Peers.Handle(peer.StatusPath, func(context.Context, []byte) (int, []byte) { return 200, []byte(status) })
		return gateOf(t, m)
	}
	inprocess.Refused(t, says("").AwaitV3(t.Context()), outcome.Unavailable, "too few members answer")
	inprocess.Must(t, says(`{"hasV3":false}`).AwaitV3(t.Context()))
	gate := says(`{"hasV3":true}`)
	inprocess.Refused(t, gate.AwaitV3(t.Context()), outcome.Unavailable, "member m2 has them")
	if gate.MaySendSnapshot(2) == nil {
		t.Error("a snapshot may replace the only copy of the v3 keys")
	}
}
