package v3

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// TestRequireLeader: a client that requires a leader, as Kubernetes does, does not wait for news at a member that is cut off. Others
// do, and miss nothing.
func TestRequireLeader(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t)
	leader := c.AwaitLeader()
	cut := c.Without(leader)[0]
	ctx, cancel := context.WithTimeout(t.Context(), 2*cluster.Patience)
	defer cancel()
	if _, err := content.Connect(t, leader.Endpoint).Put(ctx, "k", "0"); err != nil {
		t.Fatal(err)
	}
	sameKeys(t, c)
	client := content.Connect(t, cut.Endpoint)
	strict, patient := client.Watch(clientv3.WithRequireLeader(ctx), "k", clientCreated), client.Watch(ctx, "k", clientCreated)
	<-strict
	<-patient

	c.Isolate(cut)
	begun := time.Now()
	if r := <-strict; !errors.Is(r.Err(), rpctypes.ErrNoLeader) {
		t.Errorf("the watch that requires a leader got %+v, %v", r, r.Err())
	}
	timing.AtMost(t, "ending the watch", time.Since(begun), 8*cluster.Election)
	if _, err := client.Get(clientv3.WithRequireLeader(ctx), "k", clientv3.WithSerializable()); !errors.Is(err, rpctypes.ErrNoLeader) {
		t.Errorf("so does a read: %v", err)
	}
	if _, err := client.Get(ctx, "k", clientv3.WithSerializable()); err != nil {
		t.Errorf("another one does not: %v", err)
	}

	if _, err := content.Connect(t, leader.Endpoint).Put(ctx, "k", "1"); err != nil {
		t.Fatal(err)
	}
	c.Heal()
	if got := seen(t, patient, 1); got[0] != "PUT k=1@3" {
		t.Errorf("the other watch saw %q", got)
	}
	if _, err := client.Get(clientv3.WithRequireLeader(ctx), "k"); err != nil {
		t.Errorf("when there is a leader again: %v", err)
	}
}

// TestSessionsLeaveACutMember: sessions of 10 s go from a member that is cut off to another one in time.
func TestSessionsLeaveACutMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t)
	timing.Outrun(t, 10*time.Second, func(timer *timing.Timer) error {
		ctx, cancel := context.WithTimeout(t.Context(), 4*timer.Length)
		defer cancel()
		cut := c.Without(c.AwaitLeader())[0]
		var sessions []<-chan *clientv3.LeaseKeepAliveResponse
		for range 12 { // each begins at a member of its own choice
			client := content.Connect(t, cluster.Endpoints(c.Members())...)
			renewals, err := client.KeepAlive(ctx, grantFor(t, client, timer.Seconds()).ID)
			if err != nil {
				return err
			}
			<-renewals // it has chosen
			sessions = append(sessions, renewals)
		}
		c.Isolate(cut)
		defer c.Heal()
		for _, renewals := range sessions {
			for len(renewals) > 0 {
				<-renewals
			}
		}
		for i, renewals := range sessions {
			for range 2 { // the first answer may have been on its way before the cut
				if <-renewals == nil {
					return fmt.Errorf("session %d has ended", i)
				}
			}
		}
		return nil
	})
}
