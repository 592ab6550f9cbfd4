package v3db

import (
	"bytes"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// TestStringsOfAnyBytes: a message with strings that are not UTF-8 is read, and written byte for byte.
func TestStringsOfAnyBytes(t *testing.T) {
	header := &pb.RequestHeader{ID: 7, Username: "j~rg", AuthRevision: 3}
	for _, m := range []proto.Message{
		&pb.InternalRaftRequest{Header: header, Txn: &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("k")}, {}}}},
		&pb.InternalRaftRequest{Header: header, AuthEnable: &pb.AuthEnableRequest{}},
		&pb.InternalRaftRequest{AuthUserAdd: &pb.AuthUserAddRequest{Name: "~", Password: "~", Options: &authpb.UserAddOptions{}}},
		&authpb.User{Name: []byte("~"), Roles: []string{"a", "~", ""}},
	} {
		valid, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		want := bytes.ReplaceAll(valid, []byte("~"), []byte{0xf6})
		read := m.ProtoReflect().New().Interface()
		if err := Unmarshal(want, read); err != nil {
			t.Fatalf("%v: %v", m, err)
		}
		if got, err := Marshal(read); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%v: wrote %q, %v; want %q", m, got, err, want)
		}
		for n := range want {
			if strict, got := proto.Unmarshal(valid[:n], read), Unmarshal(want[:n], read); (strict == nil) != (got == nil) {
				t.Errorf("%v cut at %d: %v, want %v", m, n, got, strict)
			}
		}
	}
}
