//go:build long

package verdicts

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestWithEtcd(t *testing.T) {
	need.Full(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	for name, m := range moves {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startEtcds(t, m)
			g.advance()
			g.inflict()
			m.judge(t, g.first.Endpoint, g.settings)
			if m.obstacle == "" {
				g.underWrites(g.nextStep)
			}
		})
	}
}

// rig is a real cluster in the state of a case.
type rig struct {
	*cluster.Cluster
	move
	t                  *testing.T
	realEtcd, newPando cluster.Binary
	first, last        *cluster.Member
	settings           []string // of the first member
}

func startEtcds(t *testing.T, m move) *rig {
	path := "etcd"
	if m.etcd != "3.4" {
		path = need.OldEtcd(t, m.etcd)
	}
	g := &rig{move: m, t: t, realEtcd: cluster.At(t, path), newPando: cluster.At(t, "")}
	args := []string{"--enable-v2", "--snapshot-count", "10"}
	if m.peerTLS != nil {
		args = append(args, m.peerTLS(t)...)
	}
	g.Cluster = cluster.New(t, cluster.Options{Size: m.size(), Binary: g.realEtcd, Direct: true, Insist: true, PeerTLS: m.peerTLS != nil, Args: args})
	g.first, g.last = g.Members()[0], g.Members()[m.size()-1]
	for _, member := range g.Members() { // a common name counts only for a host name
		member.PeerURL = strings.Replace(member.PeerURL, "https://127.0.0.1", "https://localhost", 1)
	}
	g.StartAll("--initial-cluster", g.InitialCluster())
	for _, member := range g.Members() {
		server.AwaitAnswer(t, member.Endpoint+"/version", http.StatusOK, `"etcdcluster":"`+m.etcd)
	}
	line := must.Read(t, fmt.Sprintf("/proc/%d/cmdline", g.first.Process().PID()))
	g.settings = strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[1:]
	return g
}

// replace stops members, and starts another program in their places.
func (g *rig) replace(program cluster.Binary, members ...*cluster.Member) {
	for _, m := range members {
		m.Stop()
	}
	for _, m := range members {
		m.Become(program)
		m.Launch()
	}
	for _, m := range members {
		m.AwaitLog("ready to serve client requests")
		server.Until(g.t, "the health of "+m.Name, m.Healthy)
	}
}

// advance takes the move as far as the case says.
func (g *rig) advance() {
	moved := g.Members()[:g.pandos]
	if g.stopped {
		g.last.Stop()
		g.replace(g.newPando, moved...)
		if !g.last.Running() && g.fault != down {
			g.last.Launch()
			g.first.AwaitLog("is kept out")
		}
		return
	}
	for _, m := range moved {
		g.replace(g.newPando, m)
	}
	if g.wentBack {
		g.replace(g.newPando, g.Members()[g.pandos])
		g.replace(g.realEtcd, g.Members()[g.pandos])
	}
	if g.finished {
		g.finish()
	}
}

func (g *rig) finish() {
	server.Pando(g.t, "migrate", "finish", "--endpoints", g.first.Endpoint)
}

func (g *rig) etcdctl(commands ...string) {
	for _, command := range commands {
		server.RealEtcdctl(g.t, "3", strings.Fields("--endpoints "+g.last.Endpoint+" "+command)...)
	}
}

// inflict gives the last member its fault.
func (g *rig) inflict() {
	t, last := g.t, g.last
	switch g.fault {
	case down:
		last.Stop()
		g.AwaitLeader(g.Without(last)...)
	case frozen:
		last.Pause()
		t.Cleanup(last.Resume)
		g.AwaitLeader(g.Without(last)...)
	case behind:
		g.MoveLeader(g.first)
		t.Cleanup(last.DelaySyncs(time.Minute))
		g.first.MustPut("/ahead", "1")
	case neverStarted:
		g.Add(g.first)
	case alarm:
		id, _ := strconv.ParseUint(last.ID(g.first), 16, 64)
		raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_NOSPACE}
		must.Return(t)(pb.NewMaintenanceClient(content.Connect(t, last.Endpoint).ActiveConnection()).Alarm(t.Context(), raise))
	case otherV2Keys:
		for i := range 30 {
			last.MustPut(fmt.Sprint("/k", i), "1")
		}
		last.Stop()
		content.ChangeSnapshot(t, last.Dir, func(s map[string]any) { s["CurrentIndex"] = s["CurrentIndex"].(float64) - 1 })
		last.Start()
		g.Settle()
	case otherV3Keys:
		g.etcdctl("put k right-value")
		last.Stop()
		file := last.Dir + "/member/snap/db"
		must.Succeed(t, os.WriteFile(file, bytes.ReplaceAll(must.Read(t, file), []byte("right-value"), []byte("wrong-value")), 0o600))
		last.Start()
		g.replace(g.newPando, g.first) // which compares at its start
	case v2Off:
		last.MustPut("/k", "1")
		odd := g.Members()[slices.IndexFunc(g.Members(), func(m *cluster.Member) bool { return m.Name == g.member })]
		odd.Stop()
		odd.Launch("--enable-v2=false")
		server.Until(t, "the health of "+odd.Name, odd.Healthy)
	case passwords:
		g.etcdctl("user add root:secret", "user grant-role root root", "auth enable")
	}
}

// nextStep is what the guide does after "go on".
func (g *rig) nextStep() {
	switch {
	case g.pandos == g.size():
		g.finish()
		server.Pando(g.t, "share", "/shared", "--endpoints", g.first.Endpoint) // no move allows that
	case g.single, g.goOn() == "can move stopped":
		g.replace(g.newPando, g.Members()...)
	default:
		next := g.Members()[g.pandos]
		next.Stop()
		g.awaitWrite(g.Without(next)[0])
		g.replace(g.newPando, next)
	}
}

func (g *rig) awaitWrite(m *cluster.Member) {
	server.Eventually(g.t, "a write at "+m.Name, func() error {
		_, err := m.Put("/last", m.Name)
		return err
	})
}

// underWrites takes a step, after which every member has to serve, with every acknowledged write.
func (g *rig) underWrites(step func()) {
	var acknowledged sync.Map
	members := g.Members()
	stop := server.Repeat(g.t, 20*time.Millisecond, func(n int) {
		key := fmt.Sprint("/written/", n)
		if _, err := members[n%len(members)].Put(key, "1"); err == nil {
			acknowledged.Store(key, true)
		}
	})
	step()
	stop()
	for _, m := range members {
		g.awaitWrite(m)
		for key := range acknowledged.Range {
			if m.Value(key.(string)) != "1" {
				g.t.Errorf("%s lacks %s", m.Name, key)
			}
		}
	}
}
