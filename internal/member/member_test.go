// The tests of housekeeping and v3gate are here too, because each test binary takes long to link.
package member_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/internal/member/outcome"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/test/harness/inprocess"
)

func put(value string) store.Command {
	return store.Command{Method: store.MethodPut, Path: "/1/a", Val: value}
}

func TestWritesSurviveARestart(t *testing.T) {
	m := inprocess.Serving(t)
	r, took, err := m.Write(t.Context(), put("1"), &access.Admission{})
	if err != nil || r.Err != nil || !m.Has("/1/a") || took.Commit <= 0 {
		t.Fatalf("result %+v, error %v, timing %+v", r, err, took)
	}
	create := put("2")
	create.PrevExist = new(false)
	if r, err := m.Do(t.Context(), create); err != nil || r.Err == nil || m.Insist(create) {
		t.Errorf("the store's refusal is a result, and final: got %+v, %v", r, err)
	}
	inprocess.Must(t, m.Close())
	if _, err := m.Do(t.Context(), put("3")); !errors.Is(err, outcome.ErrStopped) || m.Insist(put("3")) {
		t.Errorf("a write after the stop: %v", err)
	}
	n, missing := inprocess.Start(t, "--data-dir", m.Config.DataDir).View().Lookup("/1/a")
	if missing != nil || n.Value() != "1" {
		t.Errorf("after the restart: %v, %v", n, missing)
	}
}

func TestReadBarrier(t *testing.T) {
	leader := inprocess.Serving(t)
	follower := leader.Join(2)
	leader.Put("/1/a", "1")
	if err := follower.ReadBarrier(t.Context()); err != nil || !follower.Has("/1/a") {
		t.Errorf("the follower lacks an acknowledged write: %v", err)
	}
	inprocess.Must(t, leader.Close())
	brief, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	inprocess.Refused(t, follower.ReadBarrier(brief), outcome.InDoubt, "etcdserver: request timed out")
	_, err := follower.Do(brief, put("2"))
	inprocess.Refused(t, err, outcome.InDoubt, "etcdserver: request timed out")
}

func TestStages(t *testing.T) {
	m := inprocess.Start(t)
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	inprocess.Refused(t, m.WaitReady(late), outcome.InDoubt, "etcdserver: request timed out")
	if m.Healthy() {
		t.Error("healthy before Open")
	}
	m.Open()
	inprocess.Must(t, m.WaitReady(late))
	m.Await("health", m.Healthy)
	m.Quarantined = errors.New("its data differs")
	inprocess.Refused(t, m.WaitReady(t.Context()), outcome.Unavailable, "its data differs")
	if m.Healthy() {
		t.Error("healthy in quarantine")
	}
}

func TestStopEndsTheWaitForOpen(t *testing.T) {
	m := inprocess.Start(t)
	m.Stop()
	if err := m.WaitReady(t.Context()); !errors.Is(err, outcome.ErrStopped) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyUTF8BesideEtcd(t *testing.T) {
	m := inprocess.Serving(t)
	m.Put("/1/a", "\xff")
	m.Compat.Hear("3.5.13")
	_, err := m.Do(t.Context(), put("\xff"))
	inprocess.Refused(t, err, outcome.Invalid, "UTF-8")
	inprocess.Refused(t, m.WriteThen(put("\xff"), &access.Admission{}, nil), outcome.Invalid, "UTF-8")
}

func TestOvertakenWriteThatCannotBeDecidedAgainIsOutdated(t *testing.T) {
	m := inprocess.Serving(t)
	by := &access.Admission{At: m.View().RaftIndex}
	_, err := m.Do(t.Context(), store.Command{Method: store.MethodDelete, Path: "/2/roles/r"})
	inprocess.Must(t, err)
	if _, _, err := m.Write(t.Context(), put("1"), by); !errors.Is(err, access.ErrOutdated) {
		t.Errorf("a write that waits: %v", err)
	}
	held := make(chan error, 1)
	inprocess.Must(t, m.WriteThen(put("1"), by, func(_ store.Result, _ raft.Timing, err error) { held <- err }))
	m.Drive()
	if err := <-held; !errors.Is(err, access.ErrOutdated) {
		t.Errorf("a held write: %v", err)
	}
	if m.Has("/1/a") {
		t.Error("the key was written")
	}
}

func TestChangesOfTheRulesTakeTurns(t *testing.T) {
	const crowd = 50
	m := inprocess.Serving(t).Join(2)
	before := m.View().RaftIndex
	change := store.Command{Method: store.MethodDelete, Path: "/2/roles/r"}
	_, err := m.Do(t.Context(), change)
	inprocess.Must(t, err)
	var decisions atomic.Int64
	var changes sync.WaitGroup
	for range crowd {
		changes.Go(func() {
			overtaken := &access.Admission{At: before, Decide: func() error {
				decisions.Add(1)
				return nil
			}}
			if _, _, err := m.Write(t.Context(), change, overtaken); err != nil {
				t.Error(err)
			}
		})
	}
	if changes.Wait(); decisions.Load() != crowd {
		t.Errorf("%d changes were decided again %d times", crowd, decisions.Load())
	}
}
