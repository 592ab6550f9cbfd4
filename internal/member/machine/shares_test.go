package machine

import (
	"testing"

	"pando/store"
	"pando/store/share"
)

var putSharedLock = store.Command{Method: store.MethodPut, Path: "/1/s/b", Val: "holder", Expiration: 2e18}

// Only a key that has been copied stands in the way of cancelling a large share.
func TestCancelOfALargeShare(t *testing.T) {
	step := share.Steps("/s")
	step.PrevIndex = 1 // keys
	last := store.Command{Method: store.MethodPut, Path: "/1/s/c"}
	for steps, refused := range []bool{false, false, true} {
		log := newLog(store.LevelChecked, "3.4.0")
		for _, c := range []store.Command{putShared, putSharedLock, last, share.BeginsInSteps("/s", "")} {
			log.v2(c)
		}
		for range steps {
			log.v2(step)
		}
		log.v2(share.EndsGuarded("/s", ""))
		r := boot(t, &testLog{}, disk{})
		r.log = log
		result := r.mustCatchUp().(store.Result)
		if (result.Err != nil) != refused || (r.store.Pending() != nil) != refused {
			t.Errorf("after %d steps: %v, and %v is pending", steps, result.Err, r.store.Pending())
		}
	}
}

// A copy by `etcdctl backup` has no records. Its replay must not delete the keys that a refusal has spared.
func TestRefusalForATTLNeedsNoRecord(t *testing.T) {
	s := store.New(store.Options{})
	m := NewPast(s, true, func(uint64, []byte) ([]byte, error) { return nil, nil })
	for i, c := range []store.Command{putSharedLock, share.Begins("/s", ""), share.EndsGuarded("/s", share.KeepV3)} {
		must(t, m.Replay(uint64(i+1), 1, c.Marshal()))
	}
	m.Publish(3, 1)
	if _, missing := s.View().Lookup(putSharedLock.Path); missing != nil {
		t.Error(missing)
	}
}
