package v3db

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

func TestARangeInPagesEqualsOneReadAtOnce(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	for i := range 150 { // some keys are the very next after others
		mustApply(t, d, inOneTxn(putting(fmt.Sprint("k", i/3, strings.Repeat("\x00", i%3)), fmt.Sprint(i%7))))
	}
	for _, r := range []*pb.RangeRequest{
		{}, {Revision: 73}, {Revision: 1000}, {KeysOnly: true}, {CountOnly: true}, {MinModRevision: 100},
		{SortOrder: pb.RangeRequest_DESCEND}, {SortTarget: pb.RangeRequest_VALUE},
	} {
		for _, r.RangeEnd = range [][]byte{nil, {0}, []byte("k3"), []byte("a")} {
			for _, r.Limit = range []int64{-1, 0, 1, 6, 7, 8, 9, 71, 72, 149, 150, 151} {
				r.Key = []byte("k0")
				want, _, wantErr := txn.Range(t.Context(), zap.NewNop(), d.kv, r, true)
				got, _, err := txn.Range(t.Context(), zap.NewNop(), NewReader(d).charged(nil), r, true)
				if err != wantErr || !proto.Equal(got, want) {
					t.Fatalf("%v: %v, %v; want %v, %v", r, got, err, want, wantErr)
				}
			}
		}
	}
}
