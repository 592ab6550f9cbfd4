//go:build long

package service

import (
	"regexp"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/managed"
)

var (
	complaint = regexp.MustCompile(`(?m)^\S+ \S+ (WARN|ERROR) .*`)
	// stalled matches the warnings that a busy machine deserves. test/cluster/virtual allows none.
	stalled = regexp.MustCompile(`slow request|did not run|does not answer|clock.* differs|timed out|timeout|deadline exceeded|no quorum|hung disk`)
)

func TestOrdinaryDayOfASecureCluster(t *testing.T) {
	members := managed.Start(t, 3, "--election-timeout", "5000", "--backup-dir", t.TempDir())
	calm := func(m *managed.Member) {
		for _, line := range complaint.FindAllString(m.Log(), -1) {
			if !stalled.MatchString(line) {
				t.Errorf("%s: %s", m.Name, line)
			}
		}
	}
	first, _, _ := strings.Cut(members[0].Log(), "\n")
	if !strings.Contains(first, "starting Pando "+config.Version) {
		t.Errorf("the log begins with %s", first)
	}
	members[0].AwaitLog(t, "this is member m1 (", "https://"+members[0].Options.Client+"/ui/")
	members[0].AwaitLog(t, "the number of voters becomes odd")
	for _, m := range members {
		m.Pando(t, "set", "/a", "1")
		m.Pando(t, "--v3", "set", "/a", "1")
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		calm(m)
		m.Restart(t)
		m.Await(t)
	}
	members[0].AwaitLog(t, "is the leader")
	for _, m := range members {
		calm(m)
	}
}
