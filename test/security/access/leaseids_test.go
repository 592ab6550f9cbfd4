package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// grantID asks for a lease with a chosen ID, which etcd's client has no method for.
func (g *rig) grantID(c *clientv3.Client, id clientv3.LeaseID) error {
	_, err := clientv3.RetryLeaseClient(c).LeaseGrant(g.ctx, &pb.LeaseGrantRequest{ID: int64(id), TTL: 600})
	return err
}

func (g *rig) grant(c *clientv3.Client) clientv3.LeaseID {
	g.t.Helper()
	lease, err := c.Grant(g.ctx, 6000)
	g.ok(nil, err)
	return lease.ID
}

const grantAnyID = `POST /v3/lease/grant {"TTL":6000}`

// leaseIn returns the ID in the JSON answer to a grant.
func (g *rig) leaseIn(answer string) clientv3.LeaseID {
	g.t.Helper()
	var lease struct {
		ID clientv3.LeaseID `json:",string"`
	}
	g.ok(nil, json.Unmarshal([]byte(answer), &lease))
	return lease.ID
}

// wantIrreplaceable checks that only root can revoke a lease, and grant its ID again.
func (g *rig) wantIrreplaceable(id clientv3.LeaseID, root, other *clientv3.Client) {
	g.t.Helper()
	_, err := other.Revoke(g.ctx, id)
	g.wantReserved("revocation", err)
	g.ok(root.Revoke(g.ctx, id))
	g.wantReserved("grant", g.grantID(other, id))
	if _, err := root.Put(g.ctx, "/shut/s/k", "v", clientv3.WithLease(id)); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		g.t.Errorf("root's write with the revoked lease ended with %v", err)
	}
	g.ok(nil, g.grantID(root, id))
}

func (g *rig) wantReserved(call string, err error) {
	g.t.Helper()
	if !isDenial(err) || !strings.Contains(err.Error(), "lease ID is reserved") {
		g.t.Errorf("a stranger's %s of root's ID ended with %v", call, err)
	}
}

func revocationOf(id clientv3.LeaseID) string {
	return fmt.Sprintf(`POST /v3/lease/revoke {"ID":%d}`, id)
}

func TestStrangerCannotReplaceRootsLease(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	root, anybody := g.v3(root2), g.v3(stranger)
	byPassword := g.leaseIn(g.want(200, root2, grantAnyID))
	for _, id := range []clientv3.LeaseID{byPassword, g.grant(root)} {
		g.wantIrreplaceable(id, root, anybody)
	}
	for _, login := range []string{stranger, ann2, "root:wrong"} {
		g.want(403, login, fmt.Sprintf(`POST /v3/lease/grant {"ID":%d,"TTL":1}`, byPassword))
		g.want(403, login, revocationOf(byPassword))
	}
	g.want(200, root2, revocationOf(byPassword))
}

func TestOnlyRootsCertificateReservesALeaseID(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	g := start(t, server.Options{TLS: ca.Client(ca.Sign(t, certs.Leaf{Name: "root"}))},
		append(portFlags(t, ca, ""), "--client-cert-auth")...)
	g.want(200, stranger, "PUT /v2/shares/shut/s")
	g.protect("v2")
	root, ann := g.v3(stranger), g.with(ca.Client(ca.Sign(t, certs.Leaf{Name: "ann"}))).v3(stranger)
	g.wantIrreplaceable(g.grant(root), root, ann)

	hers := g.grant(ann)
	g.ok(ann.Revoke(g.ctx, hers))
	g.ok(nil, g.grantID(ann, hers))
}

// The reserved range refuses none of the IDs that clients ordinarily choose: their own earlier ID,
// a counter, a timestamp or a random number.
func TestStrangersChooseLeaseIDs(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	anybody := g.v3(stranger)
	own := g.grant(anybody)
	g.ok(anybody.Revoke(g.ctx, own))

	const belowRoots, aboveRoots = 0x7007a1ffffffffff, 0x7007a30000000000
	ids := []clientv3.LeaseID{own, 1, -1, belowRoots, aboveRoots, math.MaxInt64, clientv3.LeaseID(time.Now().UnixNano())}
	for random := rand.New(rand.NewPCG(1, 1)); len(ids) < 12; {
		ids = append(ids, clientv3.LeaseID(random.Int64()))
	}
	for _, id := range ids {
		if err := g.grantID(anybody, id); err != nil {
			t.Errorf("the ID %x: %v", id, err)
		}
	}
}

// A mirror copies root's lease under its ID. No stranger may take that ID first at a destination with a
// share, and no login is needed at a destination without one.
func TestLeaseIDOfAnotherCluster(t *testing.T) {
	t.Parallel()
	source, sharing, plain := startSharing(t), startSharing(t), start(t, server.Options{}, "--enable-v3")
	plain.protect("v2")
	id := source.grant(source.v3(root2))
	sharing.denied(nil, sharing.grantID(sharing.v3(stranger), id))
	sharing.ok(nil, sharing.grantID(sharing.v3(root2), id))
	plain.ok(nil, plain.grantID(plain.v3(stranger), id))
}

// A member that has not heard of the passwords yet decides again about the grants that it has admitted.
func TestLeaseIDsAtALaggingMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	members, g, out := startSharingCluster(t)
	lagging := at(t, out)
	lagging.want(200, stranger, grantAnyID)

	members.Isolate(out)
	g.protect("v2")
	var granted string
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { granted = lagging.want(200, root2, grantAnyID) })
	wg.Go(func() {
		lagging.want(403, stranger, fmt.Sprintf(`POST /v3/lease/grant {"ID":%d,"TTL":1}`, int64(0x7007a20000000000)))
	})
	lagging.awaitProposals(2)
	members.Heal()
	wg.Wait()
	g.wantIrreplaceable(g.leaseIn(granted), g.v3(root2), g.v3(stranger))
}
