//go:build long

package etcd3

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// pretend answers on a stopped member's peer URL as another etcd would at /version: with its own
// version and the cluster's. It counts the raft requests that it gets.
func (g *rig) pretend(m *cluster.Member, clusterID string, versions *atomic.Pointer[[2]string]) (raftRequests *atomic.Int32, stop func()) {
	g.t.Helper()
	raftRequests = new(atomic.Int32)
	l, err := net.Listen("tcp", m.PeerAddress())
	if err != nil {
		g.t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/version":
			now := versions.Load()
			fmt.Fprintf(w, `{"etcdserver":%q,"etcdcluster":%q}`, now[0], now[1])
			return
		case r.URL.Path == "/members":
			w.Header().Set("X-Etcd-Cluster-ID", clusterID)
			fmt.Fprint(w, "[]")
			return
		case r.URL.Path == "/raft" || strings.HasPrefix(r.URL.Path, "/raft/s"):
			raftRequests.Add(1)
		}
		http.NotFound(w, r)
	})}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = s.Serve(l) // until Close
	}()
	return raftRequests, func() { s.Close(); <-served }
}

// refusedStart starts a Pando that has to end with a reason, and leave its directory as it is.
func (g *rig) refusedStart(m *cluster.Member, reason string, args ...string) {
	g.t.Helper()
	before := server.Checksums(g.t, m.Dir)
	m.Become(g.pando)
	m.Launch(args...)
	m.Process().Exits(g.t, 1, reason)
	if !maps.Equal(server.Checksums(g.t, m.Dir), before) {
		g.t.Errorf("%s: the directory has changed", reason)
	}
}

// TestRefusedVersions: Pando neither starts beside such an etcd, nor sends anything to one that
// appears later.
func TestRefusedVersions(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	pando, other := g.Members()[0], g.Members()[1]
	clusterID := pando.MustPut("/k", "0").Header.Get("X-Etcd-Cluster-ID")
	pando.Stop()
	g.refusedStart(pando, "lease checkpoints", "--experimental-enable-lease-checkpoint")
	other.Stop()
	// One listener serves all versions: a child that another test forks keeps a closed one open
	// until its exec.
	var pretended atomic.Pointer[[2]string]
	pretended.Store(new([2]string))
	requests, stop := g.pretend(other, clusterID, &pretended)
	for reason, versions := range map[string][2]string{
		"all members have to change together": {"3.7.1", "3.7.0"},
		"3.4.4, 3.5.3 and their":              {"3.5.2", "3.5.0"},
		"upgrade or a downgrade":              {"3.5.33", "3.4.0"},
	} {
		pretended.Store(&versions)
		g.refusedStart(pando, reason)
		if requests.Swap(0) > 0 {
			t.Errorf("%v got raft messages", versions)
		}
	}
	stop()
	other.Launch()
	pando.Start()
	other.Stop()
	pretended.Store(&[2]string{"3.6.4", "3.5.0"})
	requests, stop = g.pretend(other, clusterID, &pretended)
	pando.AwaitLog("runs etcd 3.6.4 and is kept out")
	if _, err := pando.Put("/k", "1"); err == nil {
		t.Error("a write without a quorum")
	}
	if stop(); requests.Load() > 0 {
		t.Error("etcd 3.6 got raft messages")
	}
}

// TestNewClusterWithEtcd: Pando exits where it could never serve, and its advice works. One etcd does
// not stop a majority of Pandos.
func TestNewClusterWithEtcd(t *testing.T) {
	t.Parallel()
	etcd := findEtcd(t)
	launch := func(etcds int) *cluster.Member {
		all := cluster.New(t, cluster.Options{Size: 3, Insist: true, Args: []string{"--enable-v2"}}).Members()
		for i, m := range all {
			if i < etcds {
				m.Become(etcd)
			}
			m.Launch()
		}
		return all[2]
	}
	m := launch(1)
	m.AwaitLog("is kept out")
	m.MustPut("/k", "1")

	m = launch(2)
	if err := m.Wait(server.Patience); err == nil || !strings.Contains(m.Log(), "with etcd alone") {
		t.Fatalf("it ended with %v", err)
	}
	m.Wipe()
	m.Become(etcd)
	m.Start()
}
