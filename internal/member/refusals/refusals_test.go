package refusals

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/member/outcome"
	"pando/store"
)

func TestLines(t *testing.T) {
	const refused, failed = "warn a request was refused: ", "warn a request failed: "
	for _, c := range []struct {
		why  Reason
		want string
	}{
		{V2(store.NewError(store.CodeDirNotEmpty, "", 0), 403), ""},
		{V2(store.NewError(store.CodeQuotaExceeded, "SECRET", 0), 403), refused + "Quota exceeded"},
		{V2(&outcome.Error{Kind: outcome.InDoubt, Message: "timed out", Hint: ": use --force-new-cluster"}, 500), failed + "timed out"},
		{V2(io.ErrShortWrite, 500), "error a request failed: short write"},
		{V2(store.NewError(store.CodeInvalidForm, `invalid URL escape "%SECRET"`, 0), 400), refused + "Invalid POST form"},
		{V2Off, "info a request was refused: " + V2Off.Text},
		{V3(nil), ""},
		{V3(io.EOF), ""},
		{V3(rpctypes.ErrGRPCInvalidAuthToken), ""},
		{V3(rpctypes.ErrGRPCPermissionDenied), refused + "etcdserver: permission denied"},
		{V3(rpctypes.ErrGRPCNoLeader), failed + "etcdserver: no leader"},
		{V3(status.Error(codes.InvalidArgument, "SECRET")), refused + "InvalidArgument"},
		{V3(status.Error(codes.FailedPrecondition, "/a is a directory")), refused + "FailedPrecondition"},
	} {
		core, logs := observer.New(zap.InfoLevel)
		var l Log
		for range 2 {
			l.Write(zap.New(core), c.why, func() Request {
				return Request{Path: "/v2/tokens/SECRET", Key: []byte(strings.Repeat("x", 512) + "SECRET")}
			})
		}
		got := ""
		for _, e := range logs.All() {
			got += e.Level.String() + " " + e.Message
		}
		if got != c.want || strings.Contains(fmt.Sprint(logs.All()), "SECRET") {
			t.Errorf("logged %v, want %q", logs.All(), c.want)
		}
	}
}
