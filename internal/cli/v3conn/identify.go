package v3conn

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
)

// Identify asks who answers at an endpoint, in whichever API is served there. It keeps no connection.
func Identify(cfg client.Config) identity.Ask {
	overHTTP := identity.OverHTTP(endpoint.NewClient(endpoint.Options{TLS: cfg.TLS, Timeout: cfg.Timeout}),
		url.UserPassword(cfg.Username, cfg.Password))
	return func(ctx context.Context, endpoint string) (identity.Server, error) {
		found, err := overHTTP(ctx, endpoint)
		if found.Cluster != "" && found.Member != "" || errors.Is(err, context.DeadlineExceeded) {
			return found, err
		}
		if h := anonymousHeader(ctx, cfg, endpoint); h.GetClusterId() != 0 {
			found.Cluster, found.Member, err = hex(h.ClusterId), hex(h.MemberId), nil
		}
		return found, err
	}
}

// ServesOnlyGRPC reports whether a URL refuses HTTP, and still responds to gRPC. The advertised URLs of a
// member with --listen-client-http-urls do that. A request that hangs is no refusal.
func ServesOnlyGRPC(ctx context.Context, cfg client.Config, at string) bool {
	web := endpoint.NewClient(endpoint.Options{TLS: cfg.TLS, Timeout: cfg.Timeout})
	version, err := identity.Get(ctx, web, at+"/version", url.UserPassword(cfg.Username, cfg.Password))
	servesHTTP := version.Code == http.StatusOK || version.Code >= http.StatusInternalServerError
	if servesHTTP || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	return anonymousHeader(ctx, cfg, at).GetClusterId() != 0
}

func hex(id uint64) string { return strconv.FormatUint(id, 16) }

// anonymousHeader returns the header of some answer of gRPC, or nil. It does not log in.
func anonymousHeader(ctx context.Context, cfg client.Config, address string) *pb.ResponseHeader {
	e, err := newLink(cfg, address)
	if err != nil {
		return nil
	}
	defer e.conn.Close()
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	if list, err := pb.NewClusterClient(e.conn).MemberList(ctx, &pb.MemberListRequest{}); err == nil {
		return list.Header
	}
	// The list may need a login. A watch is answered with a header even if it is refused.
	watch, err := pb.NewWatchClient(e.conn).Watch(ctx)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte{0}}}
	if err != nil || watch.Send(&pb.WatchRequest{RequestUnion: create}) != nil {
		return nil
	}
	answer, _ := watch.Recv() // nil after an error
	return answer.GetHeader()
}
