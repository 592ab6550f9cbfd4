package v3

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"pando/internal/logging"
)

func TestProbeMarkExcusesOnlyTheCallsThatClientsMark(t *testing.T) {
	marked := metadata.NewIncomingContext(t.Context(), metadata.Pairs("pando-probe", "true"))
	for request, want := range map[any]bool{
		&pb.RangeRequest{}:           true,
		&pb.TxnRequest{}:             true,
		&pb.LeaseTimeToLiveRequest{}: true,
		&pb.PutRequest{}:             false,
		&pb.AuthDisableRequest{}:     false,
	} {
		if got := expectsRefusal(marked, request, rpctypes.ErrGRPCPermissionDenied); got != want {
			t.Errorf("%T: its refusal is kept out of the log: %t", request, got)
		}
	}
}

// The timeline already lists such a call as failed.
func TestTimeoutIsNotListedAsSlow(t *testing.T) {
	for err, want := range map[error]bool{nil: false, rpctypes.ErrGRPCKeyNotFound: false, rpctypes.ErrGRPCTimeout: true} {
		fields := slowCall(&timedContext{Context: t.Context()}, pb.KV_Put_FullMethodName, &pb.PutRequest{}, nil, err, time.Minute)
		if got := slices.ContainsFunc(fields, logging.MarkOmit.Equals); got != want {
			t.Errorf("%v: omitted from the timeline: %t", err, got)
		}
	}
}
