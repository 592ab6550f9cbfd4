package etcd3

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/compat"
	"pando/internal/datadir"
	"pando/store"
	"pando/test/harness/fixtures"
	"pando/test/harness/inprocess"
)

var etcd33 = Program{Server: "3.3.25", Cluster: "3.3.0"}

// beside returns the Etcd3 of a member whose peers, from the ID 2 on, run these programs.
func beside(t *testing.T, m *inprocess.Member, programs ...Program) (e *Etcd3, others []store.Member) {
	hosts := inprocess.Hosts{}
	for i, p := range programs {
		id := uint64(i + 2)
		port := http.NewServeMux()
		port.HandleFunc("/version", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, p) })
		port.HandleFunc(hashPath, func(http.ResponseWriter, *http.Request) { t.Error("etcd 3.3 was asked for a hash") })
		hosts[fmt.Sprintf("m%d.invalid:2380", id)] = port
		others = append(others, store.Member{ID: id, PeerURLs: inprocess.URLs(id)})
	}
	return New(Options{Cluster: m.Compat, Member: m, Client: hosts.Client(), Logger: m.Log}), others
}

// withDatabase returns a member of a cluster of version 3.3, whose v3 database is empty.
func withDatabase(t *testing.T) *inprocess.Member {
	m := inprocess.Serving(t)
	_, err := m.Do(t.Context(), store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.3.0", OpensV3: true})
	inprocess.Must(t, err)
	return m
}

// propose takes a v3 request through the member's log.
func propose(ctx context.Context, m *inprocess.Member, r *pb.InternalRaftRequest) error {
	r.Header = &pb.RequestHeader{ID: m.NextID()}
	data, _ := proto.Marshal(r)
	_, _, err := m.Propose(ctx, r.Header.ID, data)
	return err
}

// expect requires an error with a text, or no error if the text is empty.
func expect(t *testing.T, what string, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), cmp.Or(text, "<nil>")) {
		t.Errorf("%s: %v, want %q", what, err, text)
	}
}

func TestSurveyBesideOldEtcd(t *testing.T) {
	m := withDatabase(t)
	inprocess.Must(t, m.Close())
	unused := datadir.InMember(m.Config.DataDir, datadir.Snap, datadir.Database)
	used := datadir.InMember(fixtures.Unpack(t, "etcd-3.3.15-both.tar.gz")+"/data", datadir.Snap, datadir.Database)
	moving := Program{Server: "3.3.0", Cluster: "3.3.0", Pando: "1.9.0", Migrating: true}
	stopped := Program{Server: "3.3.0", Cluster: "3.3.0", Pando: "1.9.0"}
	for name, c := range map[string]struct {
		arrival Arrival
		peers   []Program
		refusal string
	}{
		"only v2":        {Arrival{Database: unused}, []Program{etcd33}, ""},
		"v3 in use":      {Arrival{Database: used}, []Program{stopped, etcd33}, "v3 API is not in use"},
		"a stopped move": {Arrival{Database: used, NeedsRights: true}, []Program{stopped}, ""},
		"a begun move":   {Arrival{Database: used}, []Program{moving, etcd33}, ""},
		"passwords":      {Arrival{Database: used, NeedsRights: true}, []Program{moving, etcd33}, "authentication is on"},
		"an early patch": {Arrival{Database: unused}, []Program{{Server: "3.2.9", Cluster: "3.2.0"}}, "only etcd 3.2.10"},
	} {
		e, others := beside(t, m, c.peers...)
		c.arrival.Others = others
		expect(t, name, e.Survey(t.Context(), c.arrival), c.refusal)
	}
}

// TestNoMoveFromOldEtcdBeginsWhileV3IsInUse covers an etcd that connects late, and a Pando that has caught up.
func TestNoMoveFromOldEtcdBeginsWhileV3IsInUse(t *testing.T) {
	m, ctx := withDatabase(t), t.Context()
	m.Add(2)
	m.Publish(inprocess.First, store.LevelEtcd)
	m.Publish(2, store.LevelEtcd)
	e, _ := beside(t, m, etcd33)
	g := NewMigration(e, m)
	after := func(r *pb.InternalRaftRequest, refusal string) {
		t.Helper()
		inprocess.Must(t, propose(ctx, m, r))
		m.Compat.TrustLog()
		expect(t, "a late etcd", e.Admit(ctx, 2, etcd33.Server), refusal)
		if refusal != "" {
			expect(t, "a stopped move", g.MayBegin(ctx), "")
		}
		m.Compat.Hear(etcd33.Server)
		expect(t, "the beginning", g.MayBegin(ctx), refusal)
	}
	put := &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}}
	after(put, "has v3 keys")
	after(&pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: []byte("k")}}, "")
	after(&pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 600}}, "has leases")
	after(&pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}}, "")
	m.Publish(inprocess.First, compat.Own)
	after(&pb.InternalRaftRequest{Txn: &pb.TxnRequest{}}, "a stopped move is under way")
	g.SetFlag(ctx)
	after(put, "")
	inprocess.Must(t, g.Compare(ctx))
}

// lagging is a member whose read barrier calls catchUp.
type lagging struct {
	Member
	voters  int
	catchUp func() error
}

func (l lagging) Voters() []uint64                  { return make([]uint64, l.voters) }
func (l lagging) ReadBarrier(context.Context) error { return l.catchUp() }

func TestLaggingMemberCatchesUpBeforeItAdmitsOldEtcd(t *testing.T) {
	m, ctx := withDatabase(t), t.Context()
	m.Add(2)
	m.Publish(inprocess.First, compat.Own)
	m.Publish(2, store.LevelEtcd)
	e, _ := beside(t, m, etcd33)
	admit := func(voters int, catchUp func() error) error {
		m.Compat.TrustLog()
		e.o.Member = lagging{m, voters, catchUp}
		return e.Admit(ctx, 2, etcd33.Server)
	}
	noQuorum := func() error { return context.DeadlineExceeded }
	expect(t, "three voters without a quorum", admit(3, noQuorum), "")
	expect(t, "five voters without a quorum", admit(5, noQuorum), "without a quorum of Pando members")
	expect(t, "nothing missed", admit(5, func() error { return nil }), "")
	expect(t, "a missed write", admit(5, func() error {
		return propose(ctx, m, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}})
	}), "has v3 keys")
	expect(t, "a missed flag", admit(5, func() error {
		_, err := m.Do(ctx, store.MarkBesideEtcd3())
		return err
	}), "")
}
