//go:build long

package virtual

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	harness "pando/test/harness/server"
)

// revertsInCI are the cells of TestReverts that run without the tag full.
var revertsInCI = []string{
	"founded,init,m1,down=0", "founded,repair,m1,down=0", "both-joining,flags,m1,down=5", "two,init,m1,down=5",
	"peer-gone,init,m1,down=5", "three,repair,m2,down=0", "forced,flags,m1,down=5", "before-restore,flags,m1,down=5",
}

// TestReverts starts each member on an image of each stage, beside a healthy quorum. The member is down
// for no time, or for long enough that the others have a leader.
func TestReverts(t *testing.T) {
	for _, at := range stages {
		for _, s := range setups {
			for i := range at.members {
				for _, down := range []float64{0, 5} {
					name := fmt.Sprintf("%s,%s,m%d,down=%v", at.name, s, i+1, down)
					t.Run(name, func(t *testing.T) {
						if !slices.Contains(revertsInCI, name) {
							need.Full(t)
						}
						run(t, s.options(), func(c *cluster) {
							at.before.play(c)
							c.members[i].playRevert(c.members[i].image(), at, down)
						})
					})
				}
			}
		}
	}
}

// etcd's directory has no mark, so the image gets another mark than its cluster has.
func TestRevertToASingleEtcd(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	o := withRepair.options()
	_, o.peerPort, _ = net.SplitHostPort(harness.FreeAddr(t))
	planned := (&cluster{t: t, options: o}).founders(1)[0]
	etcd := harness.Start(t, harness.Options{
		Binary: "etcd", Args: []string{"--enable-v2"}, Name: planned.name, Dir: planned.dir,
		Bootstrap: planned.bootstrap, Peer: net.JoinHostPort(planned.ip, o.peerPort),
	})
	harness.Put(t, etcd.Endpoint, "/kept/earlier", "1")
	etcd.Kill()
	run(t, o, func(c *cluster) {
		m := c.founders(1)[0]
		m.dir = planned.dir
		m.playRevert(m.image(), stage{after: steps{startAll}}, 5)
	})
}

// playRevert lets the cluster live on, and then reverts the member. The member has to catch up or stop
// serving, and the majority has to keep writing and to lose nothing.
func (m *member) playRevert(image string, at stage, down float64) {
	c := m.c
	at.after.play(c)
	fillUp(c)
	healthy, listed := c.without(m), slices.Contains(c.members, m)
	healthy[0].put("lock", "held")
	c.pass(1)
	m.revert(image)
	c.pass(down)
	forcesBefore := c.mentionsOfForce()
	refusal := m.tryStart()
	c.probe(healthy, slowest, func() { c.pass(10) })
	if c.mentionsOfForce() > forcesBefore {
		c.t.Error("the log advises a force")
	}

	switch status := m.takeLock(); {
	case at.exception != "":
		guarantees := string(must.Read(c.t, "../../../docs/reference/guarantees.md"))
		if status != http.StatusCreated || !strings.Contains(guarantees, at.exception) {
			c.t.Errorf("guarantees.md is out of date on %q: a rival for the lock gets %d", at.exception, status)
		}
		for _, other := range healthy {
			other.expect("GET", "/ui/cluster.json", "", 200, fmt.Sprintf(`"healthy":%t`, !listed))
		}
		c.members = healthy
	case status == http.StatusCreated:
		c.t.Fatalf("%v gives the lock to a second client", m)
	case status == http.StatusPreconditionFailed:
		c.t.Log("caught up")
	default:
		m.followAdviceForOldCopy(fmt.Sprint(refusal, m.kill()))
	}
	c.compare()
	healthy[1].holds("lock", "held")
}

// takeLock returns the status that a rival for the lock gets, or 0.
func (m *member) takeLock() int {
	if m.process == nil || m.ended() {
		return 0
	}
	status, _, _ := m.send(slowest, "PUT", kept("lock")+"?prevExist=false&value=rival", "")
	return status
}

func (c *cluster) mentionsOfForce() (count int) {
	for _, e := range c.logs.All() {
		count += strings.Count(fmt.Sprint(e.Message, e.ContextMap()), "`pando recover`")
	}
	return count
}

// followAdviceForOldCopy checks the error of a member that has stopped serving. An old copy has to
// rejoin by the advice that comes before any mention of a recovery. Any other member stays out.
func (m *member) followAdviceForOldCopy(ended string) {
	c := m.c
	c.t.Log("stopped serving:", ended)
	switch first, _, mentionsRecovery := strings.Cut(ended, "`pando recover`"); {
	case strings.Contains(first, "run `pando rejoin`"):
	case mentionsRecovery:
		c.t.Fatalf("%v gives no fitting advice before it advises a recovery: %s", m, ended)
	default:
		c.members = c.without(m)
		return
	}
	m.orderRejoin(c.without(m)[0])
	m.start()
}
