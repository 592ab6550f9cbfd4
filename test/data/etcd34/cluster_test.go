//go:build long

package etcd34

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/seeds"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// foundByAll requires that every member of a running cluster serves the earlier state.
func foundByAll(t *testing.T, c *cluster.Cluster, before content.State) {
	t.Helper()
	for i, m := range c.Members() {
		content.WaitFor(t, m.Endpoint, before.Index+uint64(len(c.Members()))) // each publishes
		after := content.Read(t, m.Endpoint, before.Last)
		if d := before.Same(after, after.Index-before.Index); d != "" {
			t.Fatalf("m%d found\n%s", i, d)
		}
	}
}

// memberIDs are the sorted IDs that the first member lists.
func memberIDs(c *cluster.Cluster) (ids []string) {
	for _, m := range c.Members()[0].List() {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// fillAll writes to each member and waits until all have everything.
func fillAll(t *testing.T, c *cluster.Cluster, random *rand.Rand, n int) content.State {
	t.Helper()
	var last uint64
	for _, m := range c.Members() {
		content.Expire(t, m.Endpoint, random, false)
		last = content.Fill(t, m.Endpoint, random, n)
		content.Settle(t, m.Endpoint)
	}
	for _, m := range c.Members() {
		content.WaitFor(t, m.Endpoint, last)
	}
	return content.Read(t, c.Members()[0].Endpoint, last)
}

// Three members that etcd 3.4 left behind become three Pandos, whatever is killed on the way: the same members, indexes,
// times and history on each. What etcd wrote is kept, and etcd goes on with it.
func TestClusterIsTakenOver(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{"log only": nil, "snapshots": {"--snapshot-count=40"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			random := seeds.Rand(t)
			c := etcdCluster(t, 3, args...)
			before, ids := fillAll(t, c, random, 60), memberIDs(c)
			c.StopAll()

			killWhileStarting(t, c, random)
			launchAs(t, c, "")
			foundByAll(t, c, before)
			if got := memberIDs(c); !slices.Equal(got, ids) {
				t.Errorf("the members are %s, and were %s", got, ids)
			}
			after := fillAll(t, c, random, 20)
			c.KillAll()
			launchAs(t, c, "")
			foundByAll(t, c, after)
			c.StopAll()

			for _, m := range c.Members() {
				goBack(t, m.Dir)
			}
			launchAs(t, c, etcd)
			foundByAll(t, c, before)
		})
	}
}

// killWhileStarting starts Pandos on what etcd left behind, and kills them at any moment of the takeover.
func killWhileStarting(t *testing.T, c *cluster.Cluster, random *rand.Rand) {
	t.Helper()
	for range 8 {
		for _, m := range c.Members() {
			m.Become(cluster.At(t, ""))
			m.Launch()
		}
		c.Members()[0].Process().AwaitStageOfStart(t, random)
		for _, i := range random.Perm(len(c.Members())) {
			timing.Hold(time.Duration(random.Int64N(int64(80 * time.Millisecond))))
			c.Members()[i].Kill()
		}
	}
}

// goBack does what docs/migration.md says.
func goBack(t *testing.T, dir string) {
	t.Helper()
	member := filepath.Join(dir, "member")
	if err := errors.Join(os.Rename(member, member+".pando"), os.Rename(member+".before-pando", member)); err != nil {
		t.Fatal(err)
	}
	if more, err := filepath.Glob(member + ".*"); err != nil || len(more) != 1 {
		t.Errorf("besides member there are %q: %v", more, err)
	}
}
