package quota

import (
	"fmt"
	"testing"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/store"
)

const mib = 1 << 20

// countedV3 is a v3 half whose compaction frees all its history.
type countedV3 struct{ keys, history int64 }

func (v *countedV3) Memory() (all, history int64) { return v.keys + v.history, v.history }

func (v *countedV3) LastMemory() int64 { return v.keys + v.history }

func (v *countedV3) MakeRoom(short func() bool) {
	v.history = 0
	short()
}

// smallMachine has 64 MiB beside the program, of which the keys may take 40.
func smallMachine(quotaBytes int64, v3 *countedV3) (*Account, *Quota) {
	a := NewAccount(store.New(store.Options{}), 64*mib+host.ProgramMemory)
	a.Join(v3)
	return a, New(a, quotaBytes, 40*mib, zap.NewNop())
}

// write applies a command unless the quota refuses it.
func write(q *Quota, c store.Command) *store.Error {
	p := q.Plan()
	p.Command(&c)
	room, refusal := q.Reserve(p)
	if refusal == nil {
		apply(q.store, c)
		q.Release(room)
	}
	return refusal
}

func fillV2(q *Quota) {
	for n := 0; write(q, put(fmt.Sprint("/big/", n), mib/4)) == nil; n++ {
	}
}

func TestTheOrderOfTheAPIsDoesNotMatter(t *testing.T) {
	for quotaMiB, wantMiB := range map[int64]int64{0: 40, 32: 40, 48: 56} {
		for _, v2First := range []bool{true, false} {
			v3 := &countedV3{}
			a, q := smallMachine(quotaMiB*mib, v3)
			if v2First {
				fillV2(q)
			}
			v3.keys = a.RoomForV3()
			fillV2(q)
			used, bound := a.Usage()
			if used > wantMiB*mib || used < wantMiB*mib/8*7 || used < bound/16*15 {
				t.Errorf("quota %d, v2 first: %t: %d bytes of %d are used, want nearly %d MiB", quotaMiB, v2First, used, bound, wantMiB)
			}
			if v2 := Used(q.store.View()); v2 < 6*mib || v3.keys < 8*mib {
				t.Errorf("quota %d, v2 first: %t: v2 has %d bytes and v3 has %d, want about an eighth for each", quotaMiB, v2First, v2, v3.keys)
			}
		}
	}
}

// The limit leaves v3 16 MiB, and the machine 32 MiB. A full member's keys can be somewhat above their
// room, and only a member that has not had the limit can be far above it.
func TestARestartKeepsTheLimitOfAFullMember(t *testing.T) {
	for keysMiB, wantMiB := range map[int64]int64{0: 16, 16: 16, 17: 16, 20: 16, 21: 32} {
		a, _ := smallMachine(0, &countedV3{keys: keysMiB * mib})
		if kept := a.LimitKeys(32 * mib); a.RoomForV3() != wantMiB*mib || kept != (wantMiB == 16) {
			t.Errorf("%d MiB of keys: kept is %t, and v3 may take %d bytes, want %d MiB", keysMiB, kept, a.RoomForV3(), wantMiB)
		}
	}
}

func TestV2KeepsItsQuotaAndReservesBesideV3(t *testing.T) {
	v3 := &countedV3{keys: 21 * mib}
	a, q := smallMachine(0, v3)
	if limit, _ := q.Usage(); limit != 19*mib {
		t.Errorf("the quota is %d, although both APIs fit", limit)
	}
	fillV2(q)
	v3.keys = a.memory / 2 // through other members
	if limit, _ := q.Usage(); limit != 8*mib {
		t.Errorf("the quota is %d beside a full v3, want an eighth of the memory", limit)
	}
	lock := put("/service/leader", 100)
	lock.Expiration = 1 << 62
	if refusal := write(q, lock); refusal != nil {
		t.Errorf("a lock is refused: %v", refusal)
	}
}

func TestV3HistoryGoesOnlyIfItIsInTheWay(t *testing.T) {
	v3 := &countedV3{history: 32 * mib}
	_, q := smallMachine(0, v3)
	if write(q, put("/big/never", 30*mib)) == nil || v3.history == 0 {
		t.Error("a value above the quota is accepted, or has cost the history")
	}
	if _, refusal := q.ReserveFor(new(put("/big/k", 10*mib))); refusal == nil || v3.history == 0 {
		t.Error("ReserveFor has found room, or has waited for a compaction")
	}
	if refusal := write(q, put("/big/k", 10*mib)); refusal != nil {
		t.Errorf("the history has stopped a write: %v", refusal)
	}
}

func TestHistoriesGiveWayOnlyToKeysBeyondTheV2Quota(t *testing.T) {
	const usual = 16 * mib
	for keysMiB, wantMiB := range map[int64]int64{0: 16, 24: 16, 32: 10, 40: 4, 64: 4} {
		a, _ := smallMachine(0, &countedV3{keys: keysMiB * mib})
		a.Recount()
		if got := a.ForHistory(usual); (got+mib/2)/mib != wantMiB {
			t.Errorf("beside %d MiB of keys, a history may take %d bytes, want %d MiB", keysMiB, got, wantMiB)
		}
	}
}

func TestASnapshotIsNeededWhenV3TakesTheRoomOfDeletedV2Keys(t *testing.T) {
	v3 := &countedV3{}
	a, q := smallMachine(0, v3)
	fillV2(q)
	a.NeedsSnapshot()
	apply(q.store, store.Command{Method: store.MethodDelete, Path: put("/big", 0).Path, Recursive: true})
	for _, step := range []struct {
		v3MiB int64
		want  bool
	}{{0, false}, {16, false}, {28, true}, {32, false}} {
		v3.keys = step.v3MiB * mib
		if got := a.NeedsSnapshot(); got != step.want {
			t.Errorf("with %d MiB of v3: %t, want %t", step.v3MiB, got, step.want)
		}
	}
}
