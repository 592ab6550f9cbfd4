package compat

import (
	"fmt"
	"testing"

	"pando/store"
)

const absent, etcd, first = -1, store.LevelEtcd, store.LevelV3

// clusterOf returns a store with this release and one other member.
func clusterOf(version string, other int) *store.Store {
	s := store.New(store.Options{})
	for i, level := range []int{Own, other} {
		id := uint64(i + 1)
		record := fmt.Appendf(nil, `{"id":%d,"peerURLs":["http://m%[1]d:1"]}`, id)
		s.ApplyMember(store.MemberChange{Kind: store.AddMember, ID: id, Context: record})
		if level != absent {
			s.Apply(id, 1, store.Command{
				Method: store.MethodPut, Path: fmt.Sprintf("/0/members/%d/attributes", id),
				Val: fmt.Sprintf(`{"name":"m","clientURLs":["http://m:2"],"pando":%d}`, level),
			})
		}
	}
	s.Apply(3, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: version})
	s.Publish(3, 1)
	return s
}

func TestAbilities(t *testing.T) {
	type can struct{ allPando, shares, hasFirst, v3, starting bool }
	for other, want := range map[int]can{
		etcd:   {},
		first:  {allPando: true, hasFirst: true, v3: true},
		Own:    {allPando: true, shares: true, v3: true},
		absent: {allPando: true, shares: true, starting: true},
	} {
		s := clusterOf("2.3.0", other)
		for _, a := range []Abilities{Applied(s), Published(s.View())} {
			why, starting := a.WhyNoV3()
			got := can{a.AllPando(), a.FullShares(), a.HasFirstRelease(), why == "", starting}
			if got != want {
				t.Errorf("beside level %d: got %+v, want %+v", other, got, want)
			}
		}
	}
}

func TestEtcd3(t *testing.T) {
	for _, c := range []struct {
		version string
		other   int
		want    string
	}{{"2.3.0", etcd, ""}, {"3.5.0", etcd, "3.5"}, {"3.5.0", Own, ""}} {
		cluster := Cluster{Store: clusterOf(c.version, c.other)}
		if cluster.Hear("3.4.23"); cluster.Etcd3() != "3.4" || !cluster.Migrating() {
			t.Errorf("%+v: an etcd that was heard does not count", c)
		}
		if cluster.TrustLog(); cluster.Etcd3() != c.want || cluster.Migrating() {
			t.Errorf("%+v: the log says %q, migrating: %t", c, cluster.Etcd3(), cluster.Migrating())
		}
	}
}
