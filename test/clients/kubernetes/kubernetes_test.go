//go:build long

package kubernetes

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestControlPlane is one story, because an API server takes long to start. The API server runs on
// the first node, and is never restarted.
func TestControlPlane(t *testing.T) {
	first := newNode(t, 1)
	first.prepareInit()
	first.startEtcd()
	first.awaitEtcd()
	c := &controlPlane{t: t, nodes: []*node{first}, api: first.startAPIServer()}
	first.phases("init", "upload-config all", "bootstrap-token")
	first.register(c.api)

	for _, step := range []struct {
		name string
		run  func()
	}{
		{"objects and watches", c.objects},
		{"pages", c.pages},
		{"a second node joins", c.join},
		{"a third node joins", c.join},
		{"the leader is killed", c.killLeader},
		{"a backup is restored", c.restore},
		{"a node leaves", c.reset},
		{"the quorum is lost", c.loseQuorum},
	} {
		t.Log(step.name)
		step.run()
	}
}

type controlPlane struct {
	t     *testing.T
	nodes []*node
	api   *api
}

// objects: a write from a stale version is refused, and a watch sees the others in their order.
func (c *controlPlane) objects() {
	t, a := c.t, c.api
	for _, collection := range collections {
		w := a.watch(collection, a.list(collection).Metadata.Version)
		o := a.create(collection, "one")
		o.Metadata.Labels = map[string]string{"state": "changed"}
		must.Succeed(t, a.do("PUT", collection+"/one", o, nil))
		o.Metadata.Labels["state"] = "stale"
		if err := a.do("PUT", collection+"/one", o, nil); !hasStatus(err, http.StatusConflict) {
			t.Fatalf("an update of a stale version: %v", err)
		}
		if err := a.do("POST", collection, newObject(collection, "one"), nil); !hasStatus(err, http.StatusConflict) {
			t.Fatalf("a second object of the same name: %v", err)
		}
		if got := a.list(collection + "?labelSelector=state=changed").names(); !slices.Equal(got, []string{"one"}) {
			t.Fatalf("the changed objects are %v", got)
		}
		must.Succeed(t, a.do("DELETE", collection+"/one", nil, nil))
		if err := a.do("GET", collection+"/one", nil, nil); !hasStatus(err, http.StatusNotFound) {
			t.Fatalf("a deleted object: %v", err)
		}
		for _, kind := range []string{"ADDED", "MODIFIED", "DELETED"} {
			w.expect(kind, "one")
		}
	}
}

// pages: all pages of a list are from the moment of the first.
func (c *controlPlane) pages() {
	t, a := c.t, c.api
	for _, collection := range collections {
		var want []string
		for i := range 45 {
			want = append(want, a.create(collection, fmt.Sprintf("page-%02d", i)).Metadata.Name)
		}
		page := a.list(collection + "?limit=10")
		must.Succeed(t, a.do("DELETE", collection+"/page-30", nil, nil))
		a.create(collection, "page-99")
		got, pages := page.names(), 1
		for ; page.Metadata.Continue != ""; pages++ {
			page = a.list(collection + "?limit=10&continue=" + url.QueryEscape(page.Metadata.Continue))
			got = append(got, page.names()...)
		}
		if pages != 5 || !slices.Equal(got, want) {
			t.Fatalf("%d pages of %s have %v", pages, collection, got)
		}
	}
}

// join adds a node. kubeadm adds a learner, writes the pod and promotes the learner once it runs.
// It is held meanwhile, to show that the learner waits for it.
func (c *controlPlane) join() {
	t, first, n := c.t, c.nodes[0], newNode(c.t, len(c.nodes)+1)
	n.prepareJoin(first)
	before, _ := c.promotions()
	kubeadm := n.kubeadm("join phase etcd-join --config " + configFile)
	// kubeadm repeats a request that has timed out, but it gives up if it is held while it connects.
	await(t, "kubeadm asks for the promotion", func() error {
		if !kubeadm.Running() {
			t.Fatalf("kubeadm has ended early: %s", kubeadm.Log())
		}
		if started, _ := c.promotions(); started == before {
			return errors.New("no request has come")
		}
		return nil
	})
	kubeadm.Signal(syscall.SIGSTOP)
	server.Until(t, "the answer, which waits a moment for the learner", func() bool {
		started, ended := c.promotions()
		return started == ended
	})
	n.startEtcd()
	c.nodes = append(c.nodes, n)
	c.hasObjects(n)
	timing.Hold(2 * time.Second)
	if !c.member(n).IsLearner {
		t.Fatal("the learner has promoted itself")
	}
	kubeadm.Signal(syscall.SIGCONT)
	must.Succeed(t, kubeadm.Wait(patience))
	if c.member(n).IsLearner {
		t.Fatal("the learner was not promoted")
	}
	n.awaitEtcd()
	n.register(c.api)
}

// promotions counts the requests to promote a learner, at all members.
func (c *controlPlane) promotions() (started, ended float64) {
	const labels = `{grpc_method="MemberPromote",grpc_service="etcdserverpb.Cluster",grpc_type="unary"}`
	for _, n := range c.nodes {
		page := server.Get(c.t, n.metricsURL()+"/metrics")
		asked, err := server.ParseMetric(page, "grpc_server_started_total"+labels)
		must.Succeed(c.t, err)
		answered, _ := server.ParseMetric(page, "grpc_server_handling_seconds_count"+labels) // missing if 0
		started += asked
		ended += answered
	}
	return started, ended
}

// member returns a node's entry in the list of members, or nil.
func (c *controlPlane) member(n *node) *pb.Member {
	c.t.Helper()
	list, err := c.nodes[0].client().MemberList(patient(c.t))
	must.Succeed(c.t, err)
	for _, m := range list.Members {
		if m.PeerURLs[0] == n.peerURL() {
			return m
		}
	}
	return nil
}

// hasObjects waits until a node's own copy has the config maps that the API server lists.
func (c *controlPlane) hasObjects(n *node) {
	c.t.Helper()
	const prefix = "/registry/configmaps/default/"
	want, client := c.api.list(configMaps).names(), n.client()
	await(c.t, n.name+" has the objects", func() error {
		r, err := client.Get(patient(c.t), prefix, clientv3.WithPrefix(), clientv3.WithSerializable())
		if err != nil {
			return err
		}
		var got []string
		for _, kv := range r.Kvs {
			got = append(got, strings.TrimPrefix(string(kv.Key), prefix))
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("it has %v, want %v", got, want)
		}
		return nil
	})
}

// killLeader: writes go on, an open watch sees each of them once, and the cache misses none.
func (c *controlPlane) killLeader() {
	a, leader := c.api, c.nodes[1]
	c.makeLeader(leader)
	want := a.list(configMaps).names()
	w := a.watch(events, a.list(events).Metadata.Version)
	for i := range 20 {
		if i == 10 {
			leader.etcd.Kill()
		}
		name := fmt.Sprintf("failover-%02d", i)
		a.insist(configMaps, name)
		want = append(want, name)
		a.insist(events, name)
		w.expect("ADDED", name)
	}
	c.cacheHas(want)
	leader.startEtcd()
	leader.awaitEtcd()
	c.hasObjects(leader)
}

func (c *controlPlane) makeLeader(n *node) {
	c.t.Helper()
	id := c.member(n).ID
	var clients []*clientv3.Client
	for _, n := range c.nodes {
		clients = append(clients, n.client())
	}
	await(c.t, n.name+" leads", func() (err error) {
		for _, client := range clients { // only the leader takes the request
			if _, err = client.MoveLeader(patient(c.t), id); err == nil {
				break
			}
		}
		return err
	})
}

// snapshot saves what `etcdctl snapshot save` saves, and returns the file.
func (n *node) snapshot() string {
	n.t.Helper()
	stream, err := n.client().Snapshot(patient(n.t))
	must.Succeed(n.t, err)
	defer stream.Close()
	data, err := io.ReadAll(stream)
	must.Succeed(n.t, err)
	file := filepath.Join(n.t.TempDir(), "snapshot.db")
	must.Succeed(n.t, os.WriteFile(file, data, 0o600))
	return file
}

// restoreAll stops the members, and starts them as a new cluster from a snapshot.
func restoreAll(file string, nodes []*node) {
	var members []string
	for _, n := range nodes {
		must.Succeed(n.t, n.etcd.Stop())
		members = append(members, n.name+"="+n.peerURL())
	}
	for _, n := range nodes {
		must.Succeed(n.t, os.RemoveAll(n.etcd.Dir))
		must.Run(n.t, n.path("/usr/bin/pando"), "restore", file, "--data-dir", n.etcd.Dir,
			"--name", n.name, "--initial-cluster", strings.Join(members, ","),
			"--bump-revision", "1000000000", "--mark-compacted")
		n.startEtcd()
	}
	for _, n := range nodes {
		n.awaitEtcd()
	}
}

// restore: revisions never go back, and the API server's cache forgets what the snapshot lacks.
func (c *controlPlane) restore() {
	t, a := c.t, c.api
	saved := a.list(configMaps).names()
	file := c.nodes[0].snapshot()
	a.create(configMaps, "lost")
	last := a.create(events, "lost").Metadata
	c.cacheHas(append(slices.Clone(saved), "lost"))

	restoreAll(file, c.nodes)
	c.cacheHas(saved)
	if ended := a.watch(events, last.Version).next(); ended.Object.Code != http.StatusGone {
		t.Fatalf("a watch from before the restore has %+v", ended)
	}
	now := a.list(configMaps).Metadata
	if now.revision() <= last.revision() {
		t.Fatalf("the revision has gone from %s to %s", last.Version, now.Version)
	}
	w := a.watch(configMaps, now.Version)
	a.insist(configMaps, "restored")
	w.expect("ADDED", "restored")
	for _, n := range c.nodes {
		c.hasObjects(n)
	}
}

// cacheHas waits until the API server's cache has exactly these config maps.
func (c *controlPlane) cacheHas(want []string) {
	c.t.Helper()
	slices.Sort(want)
	await(c.t, "the cache has the objects", func() error {
		if got := c.api.list(configMaps + "?resourceVersion=0").names(); !slices.Equal(got, want) {
			return fmt.Errorf("it has %v, want %v", got, want)
		}
		return nil
	})
}

// reset has kubeadm remove the last node.
func (c *controlPlane) reset() {
	n := c.nodes[2]
	kubeadm := n.kubeadm("reset phase remove-etcd-member")
	must.Succeed(c.t, kubeadm.Wait(patience))
	if m := c.member(n); m != nil {
		c.t.Fatalf("%v is still a member: %s", m, kubeadm.Log())
	}
	n.etcd.Kill()
	c.nodes = c.nodes[:2]
	c.api.insist(configMaps, "two-nodes")
}

// loseQuorum: the survivor is not ready, but its kubelet keeps it alive, and its snapshot brings
// the control plane back.
func (c *controlPlane) loseQuorum() {
	t, survivor := c.t, c.nodes[0]
	want := c.api.list(configMaps).names()
	c.nodes[1].etcd.Kill()
	probes := survivor.etcdContainer()
	await(t, "the survivor is not ready", func() error {
		return survivor.probeEtcd(probes.Readiness, http.StatusServiceUnavailable)
	})
	must.Succeed(t, survivor.probeEtcd(probes.Liveness, http.StatusOK))

	restoreAll(survivor.snapshot(), c.nodes[:1])
	c.api.insist(configMaps, "alone")
	c.cacheHas(append(want, "alone"))
	await(t, "the API server is ready", c.api.ready)
}
