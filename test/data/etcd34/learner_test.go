//go:build long

package etcd34

import (
	"net/http"
	"strconv"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// withLearner starts an etcd and a second one as its learner. It returns how to start them again.
func withLearner(t *testing.T) (members []*server.Server, options []server.Options, learner uint64) {
	t.Helper()
	initial, state := "", "new"
	for _, name := range []string{"a", "b"} {
		o := server.Options{Binary: etcd, Name: name, Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
		if len(members) > 0 {
			added, err := content.Connect(t, members[0].Endpoint).MemberAddAsLearner(t.Context(), []string{"http://" + o.Peer})
			if err != nil {
				t.Fatal(err)
			}
			learner, initial, state = added.Member.ID, initial+",", "existing"
		}
		initial += name + "=http://" + o.Peer
		o.Args = []string{"--enable-v2", "--initial-cluster", initial, "--initial-cluster-state", state}
		members, options = append(members, server.Start(t, o)), append(options, o)
	}
	return members, options, learner
}

// restartAs kills the members and starts them from a binary, "" for Pando.
func restartAs(t *testing.T, members []*server.Server, options []server.Options, binary string) {
	t.Helper()
	for _, m := range members {
		m.Kill()
	}
	for i, o := range options {
		o.Binary = binary
		members[i] = server.Launch(t, o)
	}
	server.AwaitReady(t, members...)
}

// TestTakeoverAfterPromotion: etcd's promotion of a learner takes a v2 index, on which a later
// compare-and-swap depends.
func TestTakeoverAfterPromotion(t *testing.T) {
	t.Parallel()
	members, options, learner := withLearner(t)
	first := members[0].Endpoint
	client := content.Connect(t, first)
	server.Await(t, "the promotion", cluster.Patience, func() error {
		_, err := client.MemberPromote(t.Context(), learner)
		return err
	})
	index := strconv.FormatUint(server.Put(t, first, "/k", "old").Node.ModifiedIndex, 10)
	do(t, first, http.MethodPut, keys.Path("/k", "prevIndex", index), "value", "new")
	restartAs(t, members, options, "")
	for _, m := range members {
		if a := do(t, m.Endpoint, http.MethodGet, keys.Path("/k", "quorum", "true")); a.Node.Value != "new" {
			t.Errorf("the acknowledged write is gone: %v", a)
		}
	}
}

// TestLearnerGoesOnAlone: --force-new-cluster makes a voter of a learner that is all that is left.
func TestLearnerGoesOnAlone(t *testing.T) {
	t.Parallel()
	members, options, _ := withLearner(t)
	members[0].Kill()
	options[1].Args = append(options[1].Args, "--force-new-cluster")
	restartAs(t, members[1:], options[1:], "")
	server.Put(t, members[1].Endpoint, "/k", "v")
}
