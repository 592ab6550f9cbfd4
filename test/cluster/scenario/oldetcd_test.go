//go:build long

package scenario

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestFaultsBesideOldEtcd exchanges random members of etcd 3.2 and 3.3 in both directions, while a
// minority is killed, frozen or cut off. No write and no event may be lost.
func TestFaultsBesideOldEtcd(t *testing.T) {
	for _, version := range []string{"3.2", "3.3"} {
		for _, size := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s with %d members", version, size), func(t *testing.T) {
				etcd := cluster.At(t, need.OldEtcd(t, version))
				c := cluster.Start(t, cluster.Options{Size: size, Binary: etcd, Args: []string{"--snapshot-count", "200"}})
				for _, m := range c.Members() {
					server.AwaitAnswer(t, m.Endpoint+"/version", http.StatusOK, `"etcdcluster":"`+version)
				}
				random := seeds.Rand(t)
				for pass := range passes(t) {
					oldMove{observe(t, c, pass), etcd, random}.play()
				}
			})
		}
	}
}

// oldMove is one pass of TestFaultsBesideOldEtcd.
type oldMove struct {
	*rig
	etcd   cluster.Binary
	random *rand.Rand
}

func (o oldMove) play() {
	defer o.end()
	o.conclude(history.V2)
	all := observed(o.c.Members())
	for _, stream := range []bool{false, true} {
		o.watch(clients.Watch{Members: all, Stream: stream, Silence: silence})
	}
	// etcd keeps only 1,000 events for a watcher whose member is away, so the load is light.
	mix := clients.Mix{Get: 2, Put: 1, CAS: 8, Delete: 1, Post: 1}
	o.Work(clients.Load{Clients: 6, Mix: mix, Timeout: et, Pause: 80 * time.Millisecond})
	faults := []func([]*cluster.Member){o.kill, o.freeze, o.split, o.exchangeWhileSplit}
	for _, i := range o.random.Perm(2 * len(faults)) {
		m := o.minority()[0]
		m.Stop()
		o.launchOther(m)
		o.c.AwaitReady(m)
		faults[i/2](o.minority())
		o.c.AwaitReady(o.c.Members()...)
		o.acknowledge(10)
	}
	o.judge()
	o.c.SameTree()
}

// minority returns as many random members as the cluster can spare. Half of the time, it begins with the leader.
func (o oldMove) minority() []*cluster.Member {
	leader := o.c.AwaitLeader()
	members := o.c.Without(leader)
	o.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	if o.random.IntN(2) == 0 {
		members[0] = leader
	}
	return members[:len(members)/2]
}

// launchOther starts Pando in the place of etcd, and etcd in the place of Pando.
func (o oldMove) launchOther(m *cluster.Member) {
	if m.Kind() == cluster.Pando {
		m.Become(o.etcd)
	} else {
		m.Become(cluster.At(o.t, ""))
	}
	o.t.Logf("%.1f: %s becomes %v", o.Now().Seconds(), m.Name, m.Kind())
	m.Launch()
}

// outlast lets a fault last, and requires that the majority accepts writes meanwhile.
func (o oldMove) outlast(fault string, victims []*cluster.Member) {
	o.t.Logf("%.1f: %s %v", o.Now().Seconds(), fault, victims)
	timing.Hold(time.Duration(o.random.Int64N(int64(3 * et))))
	o.acknowledge(5)
}

func (o oldMove) kill(victims []*cluster.Member) {
	for _, m := range victims {
		m.Kill()
	}
	o.outlast("killed", victims)
	for _, m := range victims {
		o.launchOther(m)
	}
}

func (o oldMove) freeze(victims []*cluster.Member) {
	for _, m := range victims {
		m.Pause()
		defer m.Resume()
	}
	o.outlast("frozen", victims)
}

func (o oldMove) split(victims []*cluster.Member) {
	o.c.Partition(victims, o.c.Without(victims...))
	o.outlast("cut off", victims)
	o.c.Heal()
}

func (o oldMove) exchangeWhileSplit(victims []*cluster.Member) {
	o.c.Partition(victims, o.c.Without(victims...))
	o.outlast("cut off", victims)
	o.kill(victims)
	o.split(victims)
}
