package peerconn

import (
	"context"
	"testing"
)

func TestAFullLaneHoldsUpNoOther(t *testing.T) {
	ls := lanes{inUse: map[laneKey]*lane{}}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	var leaves []func()
	for _, key := range []laneKey{{1, "/a", false}, {2, "/a", false}, {1, "/b", false}, {1, "/a", true}} {
		ctx := impatient
		if key.answering {
			ctx = context.WithValue(ctx, answeringKey{}, true)
		}
		leave, err := ls.enter(ctx, key.to, key.path, 1)
		if err != nil {
			t.Fatalf("%v: %v", key, err)
		}
		leaves = append(leaves, leave)
		if _, err := ls.enter(ctx, key.to, key.path, 1); err == nil {
			t.Errorf("%v has a second place", key)
		}
	}
	for _, leave := range leaves {
		leave()
	}
	if len(ls.inUse) > 0 {
		t.Errorf("idle lanes are kept: %v", ls.inUse)
	}
}
