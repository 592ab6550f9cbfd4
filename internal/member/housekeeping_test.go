package member_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"pando/internal/member/housekeeping"
	"pando/store"
	"pando/store/compat"
	"pando/test/harness/inprocess"
)

type guard struct{ fails, caughtUp bool }

func (g *guard) Persist(context.Context) bool { return !g.fails }
func (g *guard) SetCaughtUp()                 { g.caughtUp = true }

// slowDuty is done in its second round.
type slowDuty struct{ rounds int }

func (d *slowDuty) Tend(context.Context) bool {
	d.rounds++
	return d.rounds >= 2
}

func TestRecordFollowsTheRestrictions(t *testing.T) {
	m, g := inprocess.Start(t), &guard{fails: true}
	record := housekeeping.Record{Member: m.Member, Guard: g}
	if record.Publish(t.Context()) || m.Record().Started() || g.caughtUp {
		t.Fatal("published before the restrictions were in the log")
	}
	g.fails = false
	if !record.Publish(t.Context()) || m.Record().Name != "m1" || !g.caughtUp {
		t.Fatalf("not published: %+v", m.Record())
	}
	if before := m.View().Index; !record.Publish(t.Context()) || m.View().Index != before {
		t.Error("published twice")
	}
	m.Publish(inprocess.First, store.LevelEtcd)
	if record.Publish(t.Context()); m.Record().Pando != compat.Own {
		t.Error("the late record of an etcd has stayed")
	}
}

func TestLoopSettlesOnceAndExpiresKeys(t *testing.T) {
	m, duty := inprocess.Start(t, "--ttl-grace", "0"), &slowDuty{}
	m.Open()
	loop := housekeeping.Loop{
		Member: m.Member, Versions: gateOf(t, m), Duties: []housekeeping.Duty{duty},
		Record: &housekeeping.Record{Member: m.Member, Guard: &guard{}},
	}
	var settled atomic.Int32
	m.Go(func(ctx context.Context) {
		loop.Run(ctx, func() {
			if settled.Add(1) > 1 || duty.rounds < 2 || m.View().ClusterVersion() == "" || !m.Record().Started() {
				t.Errorf("settled in round %d with version %q", duty.rounds, m.View().ClusterVersion())
			}
		})
	})
	m.Await("the end of the start", func() bool { return settled.Load() > 0 })
	for i, ttl := range []time.Duration{time.Hour, 0} {
		c := store.Command{Method: store.MethodPut, Path: fmt.Sprint("/1/", i), Expiration: time.Now().Add(ttl).UnixNano()}
		if !m.Insist(c) {
			t.Fatal("not written")
		}
	}
	m.Await("the expiry", func() bool { return !m.Has("/1/1") })
	if !m.Has("/1/0") {
		t.Error("a key has expired early")
	}
}
