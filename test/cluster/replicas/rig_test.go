//go:build long

package replicas

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// valueOf returns a value that has come without an error.
func valueOf[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		must.Succeed(t, err)
		return value
	}
}

func patiently(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*server.Patience)
	t.Cleanup(cancel)
	return ctx
}

// v2 and v3 return root's clients, which talk to one member only.
func v2(t testing.TB, m *managed.Member) *client.Client {
	t.Helper()
	return valueOf(client.New(client.Config{Endpoints: []string{m.Endpoint}, TLS: m.Root(t), Timeout: server.Patience}))(t)
}

func v3(t testing.TB, m *managed.Member) *clientv3.Client {
	t.Helper()
	return content.ConnectWith(t, clientv3.Config{Endpoints: []string{m.Endpoint}, TLS: m.Root(t)})
}

// roles are the members as one of them lists them.
type roles struct {
	leader           *managed.Member
	voters, replicas []*managed.Member // the leader is the first voter
}

// awaitRoles waits until a member lists so many voters, has a leader, and lists the others as replicas.
func awaitRoles(t testing.TB, at *managed.Member, all []*managed.Member, voters int, also ...func(roles) bool) (r roles) {
	t.Helper()
	c := v2(t, at)
	server.Eventually(t, fmt.Sprintf("%d of %d members vote", voters, len(all)), func() error {
		listed, err := c.Members(t.Context())
		if err != nil {
			return err
		}
		leader, err := c.Leader(t.Context())
		r = sortOut(all, listed, leader)
		holds := r.leader != nil && len(r.voters) == voters && len(r.replicas) == len(all)-voters
		if !holds || slices.ContainsFunc(also, func(wanted func(roles) bool) bool { return !wanted(r) }) {
			return fmt.Errorf("the members are %+v (%v)", listed, err)
		}
		return nil
	})
	return r
}

func sortOut(all []*managed.Member, listed []client.Member, leader client.Member) (r roles) {
	for _, l := range listed {
		switch i := slices.IndexFunc(all, func(m *managed.Member) bool { return m.Name == l.Name }); {
		case i < 0:
		case l.Role == "replica":
			r.replicas = append(r.replicas, all[i])
		case l.ID == leader.ID:
			r.leader, r.voters = all[i], slices.Insert(r.voters, 0, all[i])
		default:
			r.voters = append(r.voters, all[i])
		}
	}
	return r
}

// says runs a command at a member and returns when it has printed all the texts, whatever its status.
func says(t *testing.T, m *managed.Member, command string, texts ...string) {
	t.Helper()
	server.Eventually(t, "pando "+command, func() error {
		out, _ := m.Command(t, strings.Fields(command)...).CombinedOutput()
		for _, text := range texts {
			if !strings.Contains(string(out), text) {
				return fmt.Errorf("%q is not in:\n%s", text, out)
			}
		}
		return nil
	})
}
