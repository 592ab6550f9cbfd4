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

	"pando/internal/host/datadir"
	"pando/store"
	"pando/store/compat"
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
		port.HandleFunc("/members", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Etcd-Cluster-ID", fmt.Sprintf("%x", m.ClusterID()))
		})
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
		c.arrival.Cluster, c.arrival.Others = m.ClusterID(), others
		expect(t, name, e.Survey(t.Context(), c.arrival), c.refusal)
	}
}

var putKey = &pb.PutRequest{Key: []byte("k")}

func TestStoredKeysCountWithoutLeases(t *testing.T) {
	m := withDatabase(t)
	inprocess.Must(t, propose(t.Context(), m, &pb.InternalRaftRequest{Put: putKey}))
	inprocess.Must(t, m.Close())
	if use := storedUse(datadir.InMember(m.Config.DataDir, datadir.Snap, datadir.Database)); use != (V3Use{Keys: true}) {
		t.Errorf("%+v", use)
	}
}

// takenOver returns the first Pando of a cluster of etcd 3.3, before it has published its record.
func takenOver(t *testing.T) (*inprocess.Member, *Etcd3) {
	m := withDatabase(t)
	m.Add(2)
	m.Publish(inprocess.First, store.LevelEtcd)
	m.Publish(2, store.LevelEtcd)
	e, _ := beside(t, m, etcd33)
	return m, e
}

// lagging is a member whose read barrier calls catchUp.
type lagging struct {
	Member
	catchUp func()
}

func (l lagging) ReadBarrier(context.Context) error {
	l.catchUp()
	return nil
}

// The member approves the etcd by old data, and learns of the requests when it catches up.
func TestNoMoveFromOldEtcdBeginsWhileV3IsInUse(t *testing.T) {
	grant := &pb.LeaseGrantRequest{ID: 1, TTL: 600}
	for refusal, missed := range map[string][]*pb.InternalRaftRequest{
		"has v3 keys": {{Put: putKey}},
		"has leases":  {{LeaseGrant: grant}},
		"authentication is on": {
			{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: "eA=="}},
			{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}},
			{AuthEnable: &pb.AuthEnableRequest{}},
		},
		"": {
			{Put: putKey}, {DeleteRange: &pb.DeleteRangeRequest{Key: putKey.Key}},
			{LeaseGrant: grant}, {LeaseRevoke: &pb.LeaseRevokeRequest{ID: grant.ID}},
		},
	} {
		m, e := takenOver(t)
		ctx := t.Context()
		inprocess.Must(t, e.Admit(ctx, 2, etcd33.Server))
		g := NewMigration(e, lagging{m, func() {
			for _, r := range missed {
				inprocess.Must(t, propose(ctx, m, r))
			}
		}})
		expect(t, "the beginning", g.MayBegin(ctx), refusal)
		m.Compat.TrustLog()
		expect(t, "an etcd that connects now", e.Admit(ctx, 2, etcd33.Server), refusal)
		expect(t, "a start that hears no etcd", NewMigration(e, m).MayBegin(ctx), "")
		if marked := m.View().MarkedBesideEtcd3(); marked != (refusal == "") {
			t.Errorf("%q: the flag is %t", refusal, marked)
		}
	}
}

func TestLiveMoveAdmitsALateOldEtcd(t *testing.T) {
	m, e := takenOver(t)
	g, ctx := NewMigration(e, m), t.Context()
	m.Compat.Hear(etcd33.Server)
	inprocess.Must(t, g.MayBegin(ctx))
	m.Publish(inprocess.First, compat.Own)
	g.SetFlag(ctx)
	inprocess.Must(t, propose(ctx, m, &pb.InternalRaftRequest{Put: putKey}))
	inprocess.Must(t, e.Admit(ctx, 2, etcd33.Server))
	inprocess.Must(t, g.Compare(ctx))
}

// replaying is a member that has not reached the end of its log.
type replaying struct{ Member }

func (replaying) Replayed() <-chan struct{} { return make(chan struct{}) }

func TestStoppedMoveFromOldEtcdNeverBecomesLive(t *testing.T) {
	m, e := takenOver(t)
	g, ctx := NewMigration(e, m), t.Context()
	e.o.Member = replaying{m}
	expect(t, "an etcd during the replay", e.Admit(ctx, 2, etcd33.Server), "still starting")
	e.o.Member = m

	m.Publish(inprocess.First, compat.Own)
	expect(t, "a late etcd", e.Admit(ctx, 2, etcd33.Server), "admits only Pando")
	_, err := e.Greet(ctx, inprocess.URLs(2)[0])
	expect(t, "a message to that etcd", err, "admits only Pando")

	m.Compat.Hear(etcd33.Server)
	expect(t, "a late Pando that has heard the etcd", g.MayBegin(ctx), "stopped move")
	g.SetFlag(ctx)
	if version := m.Compat.Etcd3(); version != "" {
		t.Errorf("the limits of etcd %s apply", version)
	}
	inprocess.Must(t, g.Finish(ctx))
}
