package grpcserver

import (
	"encoding/binary"
	"net"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"pando/internal/security/budget"
	"pando/test/harness/must"
)

// The key follows the bytes that a refusal replaces, where gRPC looks for the prefix of a second message.
func TestRefusedRequestNamesTheBudget(t *testing.T) {
	b := budget.New(budget.Options{Memory: 1, Process: 1})
	s := New(Options{Budget: b, Streams: 10, MessageBytes: 2 << 20, Received: func(int) {}})
	pb.RegisterKVServer(s, &pb.UnimplementedKVServer{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer s.Stop()
	serving.Go(func() { _ = s.Serve(listener) })
	client, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(t, err)
	defer client.Close()

	for name, key := range map[string][]byte{
		"text":                         []byte("/registry/pods"),
		"one byte":                     []byte("k"),
		"a number in eight bytes":      binary.BigEndian.AppendUint64(nil, 7),
		"the length of a long message": binary.BigEndian.AppendUint32(nil, 900_000),
	} {
		_, err := pb.NewKVClient(client).Put(t.Context(), &pb.PutRequest{Key: key, Value: make([]byte, 1_000_000)})
		if s := status.Convert(err); s.Code() != codes.ResourceExhausted || s.Message() != budget.ErrMemory.Error() {
			t.Errorf("the key is %s: %v", name, err)
		}
	}
	if b.Usage().Cut > 0 {
		t.Error("a refusal has cost the connection")
	}
}
