package v3

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestTokensInCluster: a token is good at every member as soon as one has given it out. Leases are renewed through any member, and
// end by themselves.
func TestTokensInCluster(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := three(t, cheap)
	members := c.Members()
	protect(t, content.Connect(t, members[0].Endpoint))
	var raw []*actors
	for _, m := range members {
		raw = append(raw, newActors(t, m.Endpoint))
	}
	for i := range 15 {
		from, to := raw[i%3], raw[(i+1)%3]
		if got := from.take(t, authStep{"", "Auth/Authenticate", login("ann", "annpw"), ""}); failed(got) {
			t.Fatal(got)
		}
		to.tokens["ann"] = from.tokens["ann"]
		r := ranged("a/1", "")
		r.Serializable = i%2 == 0
		if got := to.take(t, authStep{"ann", "KV/Range", r, ""}); failed(got) {
			t.Errorf("login %d: %s", i, got)
		}
	}
	for i, m := range members {
		ann := content.ConnectWith(t, clientv3.Config{Endpoints: []string{m.Endpoint}, Username: "ann", Password: "annpw"})
		expires(t, ann, fmt.Sprint("a/leased", i))
	}
}

// TestNewMemberKnowsUsers: a member that is added protects the keys from the moment at which it has them.
func TestNewMemberKnowsUsers(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := three(t, cheap)
	leader := c.AwaitLeader()
	before := content.Connect(t, leader.Endpoint)
	if _, err := before.Put(t.Context(), "a/1", "1"); err != nil {
		t.Fatal(err)
	}
	protect(t, before)
	endpoint := leader.Endpoint
	leader.Endpoint = strings.Replace(endpoint, "://", "://root:rootpw@", 1)
	added := c.Add(leader)
	leader.Endpoint = endpoint
	added.Start()
	client := content.Connect(t, added.Endpoint)
	server.Eventually(t, "the new member to refuse strangers", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		switch got, err := client.Get(ctx, "a/1"); {
		case errors.Is(err, rpctypes.ErrUserEmpty):
			return nil
		case err != nil:
			return err
		case got.Count > 0:
			t.Errorf("a stranger sees %v", got.Kvs)
		}
		return errors.New("it has no keys yet")
	})
}
