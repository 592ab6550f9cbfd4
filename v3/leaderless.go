package v3

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"pando/internal/host/wait"
)

// leaderWatch serves clients that require a leader, as Kubernetes does for its watches. At a member
// that is cut off their calls end with an error, and they go to another one. Otherwise a watch would
// wait there for events that never come.
type leaderWatch struct {
	*core
	led atomic.Pointer[context.Context] // ends when there is no leader
}

// whileLed makes a call, which ends if it requires a leader and there has been none for Options.Leaderless.
func (w *leaderWatch) whileLed(ctx context.Context, call func(context.Context) error) error {
	if !slices.Contains(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey), rpctypes.MetadataHasLeader) {
		return call(ctx)
	}
	led := *w.led.Load()
	if led.Err() != nil {
		return context.Cause(led)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(led, cancel)()
	err := call(ctx)
	if err != nil && led.Err() != nil {
		return context.Cause(led)
	}
	return err
}

// followLeaders sees to it that led ends when there is no leader any more, and that there is a new one when there is one
// again, until Close.
func (w *leaderWatch) followLeaders() {
	for w.life.Err() == nil {
		led, end := context.WithCancelCause(context.Background())
		w.led.Store(&led)
		end(w.loseLeader())
		for leader, changed := w.member.LeaderV3(); leader == 0 && wait.For(w.life, changed); {
			leader, changed = w.member.LeaderV3()
		}
	}
}

// loseLeader returns when there has been no leader for a while, or at Close, with the error for calls that require one.
func (w *leaderWatch) loseLeader() error {
	for {
		leader, changed := w.member.LeaderV3()
		var late <-chan time.Time
		if leader == 0 {
			late = time.After(w.options.Leaderless)
		}
		select {
		case <-changed:
		case <-late:
			return rpctypes.ErrGRPCNoLeader
		case <-w.life.Done():
			return errStopped
		}
	}
}
