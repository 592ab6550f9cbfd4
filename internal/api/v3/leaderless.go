package v3

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// whileLed makes a call, which ends if it requires a leader and there has been none for Options.Leaderless.
//
// It serves clients that require a leader, as Kubernetes does for its watches. At a member that is
// cut off their calls end with an error, and they go to another one. Otherwise a watch would wait
// there for events that never come.
func (a *authorizer) whileLed(ctx context.Context, call func(context.Context) error) error {
	if !slices.Contains(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey), rpctypes.MetadataHasLeader) {
		return call(ctx)
	}
	led := a.leaders.Led()
	if led.Err() != nil {
		return rpctypes.ErrGRPCNoLeader
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(led, cancel)()
	err := call(ctx)
	if err != nil && led.Err() != nil {
		return rpctypes.ErrGRPCNoLeader
	}
	return err
}
