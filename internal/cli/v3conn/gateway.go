package v3conn

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"pando/internal/network/endpoint"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// maxGatewayAnswer is far more than the answer to a batch of puts has.
const maxGatewayAnswer = 1 << 20

// gatewayPaths are the routes of the calls that write keys.
var gatewayPaths = map[string]string{
	pb.KV_Txn_FullMethodName:            "/v3/kv/txn",
	pb.KV_Put_FullMethodName:            "/v3/kv/put",
	pb.Lease_LeaseGrant_FullMethodName:  "/v3/lease/grant",
	pb.Auth_Authenticate_FullMethodName: "/v3/auth/authenticate",
}

// PreferGateway sends the calls as JSON, which passes every HTTP proxy, if the cluster's gateway
// takes them. Then only puts, transactions of puts and new leases work. It comes before other calls,
// and fails if gRPC does not work either.
func (c *Conn) PreferGateway(ctx context.Context) error {
	c.gateway = endpoint.NewTransport(endpoint.Options{TLS: c.cfg.TLS})
	if _, err := pb.NewKVClient(c).Txn(ctx, &pb.TxnRequest{}); err == nil {
		return nil
	}
	c.gateway.CloseIdleConnections()
	c.gateway = nil
	_, err := pb.NewKVClient(c).Txn(ctx, &pb.TxnRequest{})
	return err
}

// post makes a call through the gateway. Its error is a gRPC status. sent says whether the request
// may have arrived.
func (e *link) post(ctx context.Context, c *call) (sent bool, err error) {
	path := gatewayPaths[c.method]
	if path == "" {
		return false, status.Error(codes.Unimplemented, c.method+" is not sent through the gateway")
	}
	body, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(c.request.(proto.Message))
	if err != nil {
		return false, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url+path, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	request.Header.Set("Content-Type", "application/json")
	if md, _ := metadata.FromOutgoingContext(ctx); md[rpctypes.TokenFieldNameGRPC] != nil {
		request.Header["Authorization"] = md[rpctypes.TokenFieldNameGRPC]
	}
	answer, err := e.owner.gateway.RoundTrip(request)
	if err == nil {
		defer answer.Body.Close()
		body, err = io.ReadAll(io.LimitReader(answer.Body, maxGatewayAnswer))
	}
	if err != nil {
		dial, ok := errors.AsType[*net.OpError](err)
		return !ok || dial.Op != "dial", status.Error(codes.Unavailable, err.Error())
	}
	if answer.StatusCode != http.StatusOK {
		return true, gatewayError(answer, body)
	}
	lenient := protojson.UnmarshalOptions{DiscardUnknown: true}
	if err := lenient.Unmarshal(body, c.reply.(proto.Message)); err != nil {
		return true, status.Error(codes.Internal, err.Error())
	}
	if c.reply.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader() == nil {
		return true, status.Errorf(codes.Internal, "the response is not from etcd or Pando: %.60q", body)
	}
	return true, nil
}

func gatewayError(answer *http.Response, body []byte) error {
	var refused struct {
		Code    uint32
		Message string
	}
	switch {
	case json.Unmarshal(body, &refused) == nil && refused.Code != 0:
		return status.Error(codes.Code(refused.Code), refused.Message)
	case answer.StatusCode == http.StatusRequestEntityTooLarge: // says a proxy
		return status.Error(codes.ResourceExhausted, answer.Status)
	}
	return status.Error(codes.Unavailable, fmt.Sprintf("%s: %.100q", answer.Status, body))
}
