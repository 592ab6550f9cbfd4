//go:build long

package scenario

import (
	"os"
	"strings"
	"testing"

	"pando/test/harness/cluster"
)

const force = "--force-new-cluster"

// pandos starts a cluster of Pandos, whatever binary the other tests are pointed at.
func pandos(t *testing.T, size int) *cluster.Cluster {
	t.Parallel()
	return cluster.Start(t, cluster.Options{Size: size, Insist: true})
}

func expectMembers(t *testing.T, at *cluster.Member, want int) {
	t.Helper()
	if list := at.List(); len(list) != want {
		t.Fatalf("%v lists %d members, not %d: %v", at, len(list), want, list)
	}
}

func TestForgottenForceThrowsNobodyOut(t *testing.T) {
	c := pandos(t, 2)
	survivor, lost := c.Members()[0], c.Members()[1]
	survivor.MustPut("/a", "1")
	survivor.Kill()
	survivor.Launch(force)
	if err := survivor.Wait(cluster.Patience); err == nil {
		t.Fatal("a new cluster was forced against a quorum")
	}
	survivor.AwaitLog("the cluster has a quorum")

	lost.Kill()
	survivor.Start(force)
	expectMembers(t, survivor, 1)
	lost.Wipe()
	c.AddAgain(lost, survivor)
	lost.Start()

	// A power cut: the member with the flag is back first.
	lost.Kill()
	survivor.Kill()
	survivor.Launch(force)
	survivor.AwaitLog("ignoring --force-new-cluster")
	lost.Start()
	c.AwaitReady(survivor)
	expectMembers(t, survivor, 2)
	lost.MustPut("/a", "2")

	// After a start without the flag it acts again.
	survivor.Kill()
	survivor.Start()
	lost.Kill()
	survivor.Kill()
	survivor.Start(force)
	expectMembers(t, survivor, 1)
}

// A copy has the IDs of the original, whose members all answer.
func TestForceOnACopyOfARunningMember(t *testing.T) {
	c := pandos(t, 2)
	original := c.Members()[0]
	original.MustPut("/a", "1")
	original.Stop()
	copied := cluster.New(t, cluster.Options{Size: 1}).Members()[0]
	if err := os.CopyFS(copied.Dir, os.DirFS(original.Dir)); err != nil {
		t.Fatal(err)
	}
	original.Start()
	copied.Start(force)
	expectMembers(t, copied, 1)
	original.MustPut("/a", "2")
	expectMembers(t, original, 2)
}

func TestReplacedMemberStartsWithItsOldList(t *testing.T) {
	c := pandos(t, 2)
	old, stays, replaced := c.InitialCluster(), c.Members()[0], c.Members()[1]
	c.Add(stays).Start()
	for _, state := range []string{"existing", "new"} {
		c.Remove(replaced, stays)
		replaced.Kill()
		replaced.Wipe()
		c.AddAgain(replaced, stays)
		replaced.Start("--initial-cluster", old, "--initial-cluster-state", state)
		replaced.MustPut("/a", state)
		expectMembers(t, replaced, 3)
		if log := replaced.Log() + stays.Log(); strings.Contains(log, "failed to find") {
			t.Errorf("joining causes warnings:\n%s", log)
		}
	}

	// The list is no way back for a member that has lost its disk.
	replaced.Kill()
	replaced.Wipe()
	replaced.Launch("--initial-cluster", old)
	replaced.AwaitLog("remove it from the cluster and add it again")
}
