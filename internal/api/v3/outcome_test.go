package v3

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/member/outcome"
)

func TestEveryOutcomeHasItsStatus(t *testing.T) {
	later := status.Error(codes.Unavailable, "etcdserver: why")
	refused := status.Error(codes.FailedPrecondition, "etcdserver: why")
	want := map[outcome.Kind]error{
		outcome.InDoubt:         later,
		outcome.Unavailable:     later,
		outcome.Busy:            rpctypes.ErrGRPCRequestTooManyRequests,
		outcome.DiskFull:        status.Error(codes.ResourceExhausted, "etcdserver: full: writes are refused, reads go on"),
		outcome.TooLarge:        rpctypes.ErrGRPCRequestTooLarge,
		outcome.Invalid:         refused,
		outcome.NotCapable:      refused,
		outcome.Conflict:        refused,
		outcome.UnknownMember:   rpctypes.ErrGRPCMemberNotFound,
		outcome.RemovedMember:   rpctypes.ErrGRPCMemberNotFound,
		outcome.IDExists:        rpctypes.ErrGRPCMemberExist,
		outcome.PeerURLExists:   rpctypes.ErrGRPCPeerURLExist,
		outcome.LastMember:      rpctypes.ErrGRPCMemberNotEnoughStarted,
		outcome.TooFewStarted:   rpctypes.ErrGRPCMemberNotEnoughStarted,
		outcome.NotLearner:      rpctypes.ErrGRPCMemberNotLearner,
		outcome.LearnerBehind:   rpctypes.ErrGRPCLearnerNotReady,
		outcome.TooManyLearners: rpctypes.ErrGRPCTooManyLearners,
	}
	for kind := outcome.InDoubt; kind <= outcome.TooManyLearners; kind++ {
		for _, message := range []string{"why", "etcdserver: why"} {
			err := &outcome.Error{Kind: kind, Message: message, Hint: "; hint", Cause: errors.New("full")}
			if got := asStatus(fmt.Errorf("wrapped: %w", err)); !errors.Is(got, want[kind]) {
				t.Errorf("kind %d: got %v, want %v", kind, got, want[kind])
			}
		}
	}
	if got := asStatus(outcome.ErrStopped); got != rpctypes.ErrGRPCStopped {
		t.Errorf("a stop: got %v", got)
	}
}
