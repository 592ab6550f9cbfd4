//go:build long

package etcd34

import (
	"fmt"
	"net/http"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// A directory that is copied right after an answer has that write: etcdctl backup makes a backup of the copy, and etcd 3.4
// starts from it.
func TestCopyRightAfterTheLastAnswer(t *testing.T) {
	t.Parallel()
	pando := server.Start(t, server.Options{Args: []string{"--snapshot-count=10"}})
	var copies []string
	for i := range 4 {
		for n := range 7 {
			write(t, pando.Endpoint, i*7+n)
		}
		copies = append(copies, copied(t, pando.Dir))
	}
	for i, dir := range copies {
		t.Run(fmt.Sprint(i), func(t *testing.T) { newest(t, dir, i*7+6) })
	}
}

// So has the directory of the member that answered, in a cluster, and that of any other that shows the write.
func TestCopyOfAMemberRightAfterTheLastAnswer(t *testing.T) {
	t.Parallel()
	const perSnapshot = 60
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: []string{fmt.Sprint("--snapshot-count=", perSnapshot)}})
	members := c.Members()
	for i := range perSnapshot {
		write(t, members[i%3].Endpoint, i)
	}
	// A log that is busy with a snapshot's record gets the commit index only at the next tick.
	for _, m := range members {
		m.AwaitLog("snapshot written")
	}
	last := write(t, members[1].Endpoint, perSnapshot)
	copies := [3]string{1: copied(t, members[1].Dir)}
	for _, i := range []int{0, 2} {
		content.WaitFor(t, members[i].Endpoint, last)
		copies[i] = copied(t, members[i].Dir)
	}
	for i, dir := range copies {
		t.Run(members[i].Name, func(t *testing.T) { newest(t, dir, perSnapshot) })
	}
}

// do sends one request that must succeed.
func do(t *testing.T, endpoint, method, target string, form ...string) *keys.Answer {
	t.Helper()
	a := server.Do(t, endpoint, method, target, form...)
	if !a.OK() {
		t.Fatalf("%s %s: %s", method, target, a)
	}
	return a
}

// write sets /k to a number and returns the index.
func write(t *testing.T, endpoint string, n int) (index uint64) {
	t.Helper()
	return do(t, endpoint, http.MethodPut, keys.Path("/k"), "value", fmt.Sprint(n)).Node.ModifiedIndex
}

// newest fails the test unless etcd 3.4 finds /k with this number in a backup of dir.
func newest(t *testing.T, dir string, n int) {
	t.Helper()
	s := server.Start(t, server.Options{Binary: etcd, Args: append([]string{"--force-new-cluster"}, v2...), Dir: backup(t, dir)})
	if got := do(t, s.Endpoint, http.MethodGet, keys.Path("/k", "quorum", "true")).Node.Value; got != fmt.Sprint(n) {
		t.Errorf("the last answered write was %d, the backup has %q", n, got)
	}
}
