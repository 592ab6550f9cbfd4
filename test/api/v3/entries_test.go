package v3

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// recreate deletes the key m and puts it again in one revision, which it returns.
func recreate(t *testing.T, c *clientv3.Client) (revision int64) {
	t.Helper()
	for _, value := range []string{"old", "new"} {
		done, err := c.Txn(t.Context()).Then(clientv3.OpDelete("m", clientv3.WithFromKey()), clientv3.OpPut("m", value)).Commit()
		if err != nil {
			t.Fatal(err)
		}
		revision = done.Header.Revision
	}
	return revision
}

// compactAndRead compacts through the first endpoint, and reads the recreated key at each.
func compactAndRead(t *testing.T, revision int64, endpoints ...string) {
	t.Helper()
	if _, err := content.Connect(t, endpoints[0]).Compact(t.Context(), revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	for _, endpoint := range endpoints {
		kv := pb.NewKVClient(content.Connect(t, endpoint).ActiveConnection()) // it does not retry
		got, err := kv.Range(t.Context(), &pb.RangeRequest{Key: []byte("m")})
		if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "new" {
			t.Fatalf("%s has %v, %v", endpoint, got, err)
		}
	}
}

// TestRecreatedKeyOutlivesCompaction, whether 1.0.0 wrote it or this version.
func TestRecreatedKeyOutlivesCompaction(t *testing.T) {
	need.Long(t)
	t.Parallel()
	old := server.Start(t, server.Options{Binary: server.Release(t, "1.0.0")})
	revision := recreate(t, connect(t, old))
	old.Kill()
	s := start(t, old.Dir)
	compactAndRead(t, revision, s.Endpoint)
	compactAndRead(t, recreate(t, connect(t, s)), s.Endpoint)
}

// putNested sends a put in a transaction that so many others enclose.
func putNested(t *testing.T, s *server.Server, depth int) error {
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("deep")}}}
	for range depth {
		op = &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: []*pb.RequestOp{op}}}}
	}
	_, err := pb.NewKVClient(connect(t, s).ActiveConnection()).Txn(t.Context(), &pb.TxnRequest{Success: []*pb.RequestOp{op}})
	return err
}

// nestEmpty sends the deepest transaction that gRPC lets in. Its entry is one message deeper.
func nestEmpty(t *testing.T, s *server.Server) error {
	r := &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("k")}}}
	for range 4999 {
		r = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}}}
	}
	_, err := pb.NewKVClient(connect(t, s).ActiveConnection()).Txn(t.Context(), r)
	return err
}

// TestDeepTransactions: an entry that 1.0.0 cannot read is not proposed, but one in its log is read.
func TestDeepTransactions(t *testing.T) {
	need.Long(t)
	t.Parallel()
	// The release has no --request-timeout. It gives a request two election timeouts and 5 s.
	args := []string{"--max-txn-ops", "10000", "--election-timeout", "30000"}
	old := server.Start(t, server.Options{Binary: server.Release(t, "1.0.0"), Args: args})
	if err := putNested(t, old, 4998); err != nil {
		t.Fatal(err)
	}
	if nestEmpty(t, old) == nil {
		t.Fatal("the release has read the entry")
	}
	old.AwaitLog(t, "recursion")
	old.Kill()
	s := start(t, old.Dir, args...)
	if err := nestEmpty(t, s); !errors.Is(err, rpctypes.ErrGRPCTooManyOps) {
		t.Errorf("too deep: %v", err)
	}
	if err := putNested(t, s, 4998); err != nil {
		t.Fatal(err)
	}
	if got, err := connect(t, s).Get(t.Context(), "deep"); err != nil || got.Count != 1 || got.Kvs[0].Version != 2 {
		t.Errorf("%v, %v", got, err)
	}
}

// TestUnknownFieldsStayOutOfTheLog: here a put's lease is a text, which etcd could not read back.
func TestUnknownFieldsStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	put, text := &pb.PutRequest{Key: []byte("a known field")}, []byte("not a number")
	put.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 3, protowire.BytesType), text))
	if _, err := pb.NewKVClient(connect(t, s).ActiveConnection()).Put(t.Context(), put); err != nil {
		t.Fatal(err)
	}
	log, err := os.ReadFile(filepath.Join(s.Dir, "member/wal/0000000000000000-0000000000000000.wal"))
	if err != nil || !bytes.Contains(log, put.Key) || bytes.Contains(log, text) {
		t.Errorf("the log has the unknown field, or lacks the known one (%v)", err)
	}
}
