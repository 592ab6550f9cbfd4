//go:build long

package v3db

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"pando/store"
	"pando/store/share"
	"pando/test/harness/need"
	"pando/test/harness/seeds/property"
)

// rangeRig has a member that is read, and a leader that may be ahead of it.
type rangeRig struct {
	member, leader *Database
	dir            string
	behind         bool
}

const rigKeys = 3000

func rigKey(i int) []byte { return fmt.Appendf(nil, "%04d", i) }

// write puts or deletes a run of keys, in one revision or each in its own.
func (g *rangeRig) write(t *rapid.T) {
	first, n := rapid.IntRange(0, rigKeys).Draw(t, "first"), rapid.IntRange(1, 900).Draw(t, "keys")
	kind := rapid.SampledFrom([]string{"each", "each", "together", "delete", "again"}).Draw(t, "kind")
	stride := rapid.SampledFrom([]int{1, 1, 907}).Draw(t, "stride") // the prime shuffles the run
	for _, d := range []*Database{g.leader, g.member} {
		tx := d.kv.Write(traceutil.TODO())
		for i := range n {
			key := rigKey(first + i*stride%n)
			switch kind {
			case "again":
				tx.Put(key, nil, 0)
				tx.DeleteRange(key, nil)
				fallthrough
			case "together", "each":
				tx.Put(key, fmt.Append(nil, tx.Rev()), 0)
			case "delete":
				tx.DeleteRange(key, nil)
			}
			if kind == "each" {
				tx.End()
				tx = d.kv.Write(traceutil.TODO())
			}
		}
		if tx.End(); g.behind {
			return
		}
	}
}

func (g *rangeRig) compact(t *rapid.T) {
	revision := rapid.Int64Range(1, g.member.kv.Rev()).Draw(t, "revision")
	_, _ = g.member.kv.Compact(traceutil.TODO(), revision) // it may be compacted already
}

// install replaces the member's file with the leader's.
func (g *rangeRig) install(t *rapid.T) {
	var file bytes.Buffer
	image, name := g.leader.Pages(), filepath.Join(g.dir, "received")
	_, err := image.WriteTo(&file)
	if err = errors.Join(err, image.Close(), os.WriteFile(name, file.Bytes(), 0o600), g.member.Install(name)); err != nil {
		t.Fatal(err)
	}
	g.behind = false
}

// compare reads a range in the three ways of this package, and with mvcc alone.
func (g *rangeRig) compare(t *rapid.T) {
	r := &pb.RangeRequest{
		Key:      rigKey(rapid.IntRange(0, rigKeys).Draw(t, "from")),
		RangeEnd: rapid.OneOf(rapid.Just([]byte{0}), rapid.Map(rapid.IntRange(0, 2*rigKeys), rigKey)).Draw(t, "end"),
		Revision: max(0, g.member.kv.Rev()+1-rapid.Int64Range(0, 3000).Draw(t, "age")),
		Limit:    rapid.Int64Range(-1, 600).Draw(t, "limit"), KeysOnly: rapid.Bool().Draw(t, "keys only"),
	}
	kv := NewReader(g.member).charged(nil)
	for _, r.CountOnly = range []bool{true, false} {
		want, _, wantErr := txn.Range(t.Context(), zap.NewNop(), g.member.kv, r, true)
		check := func(way string, got *pb.RangeResponse, err error) {
			if err != wantErr || err == nil && !proto.Equal(got, want) {
				t.Fatalf("%s, %v: %d of %d keys, %v; want %d of %d, %v", way, r, len(got.GetKvs()), got.GetCount(), err,
					len(want.GetKvs()), want.GetCount(), wantErr)
			}
		}
		got, _, err := txn.Range(t.Context(), zap.NewNop(), kv, r, true)
		check("decoded", got, err)
		if isListing(r) {
			got, err = g.stored(t, kv, r)
			check("stored", got, err)
		}
	}
}

// collected is a call that keeps what is appended to it.
type collected struct {
	Call
	encoded []byte
}

func (*collected) Pace() {}

func (c *collected) Append(fields ...[]byte) error {
	c.encoded = append(c.encoded, bytes.Join(fields, nil)...)
	return nil
}

func (g *rangeRig) stored(t *rapid.T, kv chargedKV, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	call := &collected{}
	kv.call = call
	l := listing{kv: kv, request: r, end: RangeEnd(r.RangeEnd)}
	if err := l.run(t.Context()); err != nil {
		return nil, err
	}
	answer := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: l.latest}}
	return answer, proto.UnmarshalOptions{Merge: true}.Unmarshal(call.encoded, answer)
}

// TestRangesAgreeWithMVCC: counts from the index, and answers of stored bytes, are those of mvcc at
// past revisions, during compactions and after installed snapshots. -rapid.seed repeats a run.
func TestRangesAgreeWithMVCC(t *testing.T) {
	need.Full(t) // it would take five minutes under the race detector
	t.Parallel()
	property.Check(t, func(r *rapid.T) {
		g := &rangeRig{dir: t.TempDir()}
		for i, d := range []**Database{&g.member, &g.leader} {
			*d = New(filepath.Join(g.dir, fmt.Sprint(i)), share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
			if err := errors.Join((*d).Begin(0, 4, false), (*d).Open(5, 1)); err != nil {
				r.Fatal(err)
			}
			defer (*d).Close()
		}
		r.Repeat(map[string]func(*rapid.T){
			"write": g.write, "write more": g.write, "write again": g.write, "compact": g.compact,
			"snapshot": func(r *rapid.T) { g.behind = true; g.write(r); g.install(r) },
			"":         g.compare,
		})
	})
}
