//go:build long

package patroni

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestPatroniShared moves a database from etcd: to etcd3: while it runs, a member at a time, by the steps of docs/reference/sharing.md. In between,
// its members use different APIs, and take the leader's key from each other.
func TestPatroniShared(t *testing.T) {
	need.Full(t)
	t.Parallel()
	pandos := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	d := newDatabase(t, pandos, v2{t, pandos}, 2)
	d.watchForTwoLeaders()
	d.step("bootstrap with etcd:", d.bootstrap)
	d.pando("share", "/service")
	d.step("the replica moves to etcd3:", d.moveReplica)
	d.step("the end is refused too early", d.endTooEarly)
	d.step("switchover to etcd3:", d.switchover)
	d.step("switchover to etcd:", d.switchover)
	d.step("loss of the leader with etcd:", d.loseLeader)
	d.step("loss of the leader with etcd3:", d.loseLeader)
	d.step("switchover to etcd3:", d.switchover)
	d.step("the replica moves to etcd3:", d.moveReplica)
	d.step("the end of sharing", d.leaveV2)
	d.step("switchover without v2", d.switchover)
}

// pando runs a command of the client and returns what it prints.
func (d *database) pando(args ...string) string {
	d.t.Helper()
	args = append([]string{"--endpoints", strings.Join(cluster.Endpoints(d.pandos.Members()), ",")}, args...)
	return server.Pando(d.t, args...)
}

// moveReplica starts the member that does not lead again, with etcd3: in its configuration.
func (d *database) moveReplica() {
	d.t.Helper()
	m := d.without(d.leader)[0]
	m.kill()
	m.API = "etcd3"
	m.configure()
	m.start()
	d.awaitLeader(d.members...)
	d.record("etcd3: for " + m.name)
}

func (d *database) endShare(flags ...string) error {
	endpoints := strings.Join(cluster.Endpoints(d.pandos.Members()), ",")
	out, status := server.TryPando(d.t, slices.Concat([]string{"--endpoints", endpoints, "share", "--end"}, flags, []string{"/service"})...)
	if status != 0 {
		return errors.New(out)
	}
	return nil
}

// endTooEarly tries each kind of end while the members use different APIs. Any end would let the
// replica lead beside the leader, or leave a member's key behind for ever.
func (d *database) endTooEarly() {
	d.t.Helper()
	for _, flags := range [][]string{nil, {"--keep", "v2"}, {"--keep", "v3"}} {
		if err := d.endShare(flags...); err == nil || !strings.Contains(err.Error(), "expires through") {
			d.t.Fatalf("the end with %q: %v", flags, err)
		}
	}
	d.record("the refused ends")
}

// leaveV2 ends the sharing when nobody uses v2 any more, and removes v2's copy.
func (d *database) leaveV2() {
	d.t.Helper()
	d.api = newV3(d.t, d.pandos)
	before := d.v2Requests()
	d.awaitRefreshed()
	if after := d.v2Requests(); after != before {
		d.t.Fatalf("v2 is still used: %s requests, then %s", before, after)
	}
	d.await("the end, once v2's keys have expired", func() error { return d.endShare("--keep", "v3") })
	if listed := d.pando("ls", "/"); strings.Contains(listed, "/service") {
		d.t.Errorf("v2 still has %s", listed)
	}
	d.awaitRefreshed()
	d.awaitLeader(d.members...)
	d.record("the end of sharing")
}

// v2Requests is how many there were for the directory.
func (d *database) v2Requests() string {
	d.t.Helper()
	for line := range strings.Lines(d.pando("share")) {
		if columns := strings.Fields(line); columns[0] == "/service" {
			return columns[1]
		}
	}
	d.t.Fatal("pando share does not know /service")
	return ""
}

// watchForTwoLeaders fails the test if two members can be written to at the same moment, at any time until it ends.
func (d *database) watchForTwoLeaders() {
	looks, leaders, ended := 0, 0, make(chan struct{})
	go func() {
		defer close(ended)
		one, two := &probe{addr: d.members[0].Postgres}, &probe{addr: d.members[1].Postgres}
		defer one.close()
		defer two.close()
		for tick := time.Tick(50 * time.Millisecond); d.t.Context().Err() == nil; looks++ {
			<-tick
			first := one.leadsSince()
			if first != "" || two.leadsSince() != "" {
				leaders++
			}
			// A PostgreSQL that leads does so until it ends: if the first one still does, both did when the second was asked.
			if first != "" && two.leadsSince() != "" && one.leadsSince() == first {
				d.t.Errorf("%v and %v can both be written to", d.members[0], d.members[1])
				return
			}
		}
	}()
	d.t.Cleanup(func() {
		<-ended
		if d.t.Logf("%d looks for two leaders; %d saw one", looks, leaders); leaders == 0 {
			d.t.Error("no look for two leaders saw any")
		}
	})
}
