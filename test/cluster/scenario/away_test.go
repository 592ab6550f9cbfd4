//go:build long

package scenario

import (
	"errors"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A member returns when none of those that it knows is left. First it has to follow a leader that it
// has never heard of, and then to vote for such a candidate. cluster/virtual has both cases among members
// of this release.
func TestMembersAreReplacedWhileOneIsAway(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]func(testing.TB) string{
		"the last release": server.LastRelease,
		"etcd": func(t testing.TB) string {
			need.Test(t, need.Program("etcd"))
			path, _ := exec.LookPath("etcd") // it is there
			return path
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{
				Size: 3, Binary: cluster.At(t, program(t)), Insist: true,
				Args: []string{"--enable-v2", "--strict-reconfig-check=false"},
			})
			all := c.Members()
			away, a, b := all[0], all[1], all[2]
			away.Stop()
			away.Become(cluster.At(t, ""))
			away.Start()

			away.Stop()
			d := replaceBeside(c, away, a, b)
			e := replaceBeside(c, away, b, d)
			comesBack(t, c, away)

			away.Stop()
			replaceBeside(c, away, d, e)
			e.Kill()
			comesBack(t, c, away)
		})
	}
}

// replaceBeside adds a member and removes an old one, while another is away.
func replaceBeside(c *cluster.Cluster, away, old, through *cluster.Member) *cluster.Member {
	c.AwaitLeader(c.Without(away)...)
	added := c.Add(through)
	added.Start()
	awaitVote(c, added)
	c.Remove(old, through)
	old.Kill()
	awaitWrite(c, added)
	return added
}

// awaitVote waits until a member is a voter. A new member serves clients a moment earlier.
func awaitVote(c *cluster.Cluster, m *cluster.Member) {
	c.Await("the vote of "+m.Name, cluster.Patience, func() error {
		r, err := m.Request(cluster.Request, http.MethodGet, "/metrics", "")
		if err == nil && !strings.Contains(string(r.Body), "etcd_server_is_learner 0") {
			return errors.New("it is a learner")
		}
		return err
	})
}

func comesBack(t *testing.T, c *cluster.Cluster, m *cluster.Member) {
	t.Helper()
	m.Launch()
	awaitWrite(c, m)
	m.AwaitLog("joined while this one was away")
	_, since, _ := strings.Cut(m.Log(), "joined while this one was away")
	if strings.Contains(since, "pando recover") {
		t.Error("the log advises a recovery to a member that is behind")
	}
}

func awaitWrite(c *cluster.Cluster, m *cluster.Member) {
	c.Await("a write at "+m.Name, cluster.Patience, func() error {
		_, err := m.Put("/key", m.Name)
		return err
	})
}
