package v3

import (
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// TestInnerWatchesKeepTheirCallers: the inner client opens a stream for each token. On a common one,
// a lock would watch with the rights of whoever came first.
func TestInnerWatchesKeepTheirCallers(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, watches := grpc.NewServer(), tokenWatches{tokens: make(chan string, 2)}
	pb.RegisterWatchServer(server, watches)
	go server.Serve(listener)
	defer server.Stop()
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := clientInside(conn)
	defer client.Close()
	for _, token := range []string{"ann", "bob"} {
		call := metadata.NewIncomingContext(t.Context(), metadata.Pairs(rpctypes.TokenFieldNameGRPC, token))
		client.Watch(new(callers).passOn(call), "k")
		if got := <-watches.tokens; got != token {
			t.Errorf("%s watches as %s", token, got)
		}
	}
}

// tokenWatches tells the token of the stream on which each watch is created.
type tokenWatches struct {
	pb.UnimplementedWatchServer
	tokens chan string
}

func (w tokenWatches) Watch(stream pb.Watch_WatchServer) error {
	for id := int64(0); ; id++ {
		if r, err := stream.Recv(); r.GetCreateRequest() == nil {
			return err
		}
		w.tokens <- TokenOf(stream.Context())
		if err := stream.Send(&pb.WatchResponse{Header: &pb.ResponseHeader{}, WatchId: id, Created: true}); err != nil {
			return err
		}
	}
}
