//go:build long

package followlaw

import (
	"context"
	"crypto/tls"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/certs"
	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// site is a cluster, and clients with all rights.
type site struct {
	*cluster.Cluster
	t         *testing.T
	endpoints []string
	tls       *tls.Config
	v2        *client.Client
	v3        *clientv3.Client
}

// startSite serves clients with TLS if there is a CA.
func startSite(t *testing.T, members int, ca *certs.Authority) *site {
	o := cluster.Options{Size: members, Direct: true, Args: []string{"--bcrypt-cost", "4"}}
	if ca != nil {
		o.TLS, o.Args = ca.Client(), ca.Sign(t, certs.Leaf{Name: "server"}).Flags(o.Args...)
	}
	c := cluster.Start(t, o)
	s := &site{Cluster: c, t: t, endpoints: cluster.Endpoints(c.Members()), tls: o.TLS}
	s.connect("", "")
	return s
}

func (s *site) connect(user, password string) {
	var err error
	s.v2, err = client.New(client.Config{
		Endpoints: s.endpoints, TLS: s.tls, Username: user, Password: password, Timeout: server.Patience,
	})
	must.Succeed(s.t, err)
	s.v3 = content.ConnectWith(s.t, clientv3.Config{Endpoints: s.endpoints, TLS: s.tls, Username: user, Password: password})
}

// restrict turns passwords on in some APIs. The user "app" gets the least rights that a mirror needs.
func (s *site) restrict(v2, v3, write bool, dirs ...string) {
	if v2 {
		s.addV2Users(write, dirs)
	}
	if v3 {
		s.addV3Users(write, dirs)
		must.Return(s.t)(s.v3.AuthEnable(s.t.Context()))
	}
	s.connect("root", "pw")
	if v2 {
		must.Succeed(s.t, s.v2.EnableAuth(s.t.Context()))
	}
}

func (s *site) addV2Users(write bool, dirs []string) {
	var grants client.Grants
	for _, d := range dirs {
		grants.Read = append(grants.Read, d+"*")
	}
	if write {
		grants.Write = grants.Read
	}
	c, ctx := s.v2, s.t.Context()
	must.Succeed(s.t, c.AddUser(ctx, "root", "pw"), c.AddRole(ctx, "guest"), // which then has no rights
		c.AddUser(ctx, "app", "pw"), c.AddRole(ctx, "app"), c.GrantRole(ctx, "app", grants),
		c.GrantUser(ctx, "app", []string{"app"}))
}

func (s *site) addV3Users(write bool, dirs []string) {
	c, ctx, succeeds := s.v3, s.t.Context(), must.Return(s.t)
	for _, name := range []string{"root", "app"} {
		succeeds(c.UserAdd(ctx, name, "pw"))
		succeeds(c.RoleAdd(ctx, name))
		succeeds(c.UserGrantRole(ctx, name, name))
	}
	right := clientv3.PermissionType(clientv3.PermRead)
	if write {
		right = clientv3.PermissionType(clientv3.PermReadWrite)
	}
	for _, d := range dirs {
		succeeds(c.RoleGrantPermission(ctx, "app", d+"/", clientv3.GetPrefixRangeEnd(d+"/"), right))
	}
}

func (s *site) put(v3 bool, name, value string) (err error) {
	if v3 {
		_, err = s.v3.Put(s.t.Context(), name, value)
	} else {
		_, err = s.v2.Set(s.t.Context(), name, value, client.SetOptions{})
	}
	return err
}

// backUp returns the path of a new backup.
func (s *site) backUp() string {
	snapshot, err := s.v2.Snapshot(s.t.Context())
	must.Succeed(s.t, err)
	defer snapshot.Close()
	file, err := io.ReadAll(snapshot)
	must.Succeed(s.t, err)
	return clitest.Saved(s.t, string(file))
}

// register keeps a key with a short TTL alive, and writes it again only if it has gone.
func (s *site) register(v3 bool, name string) {
	server.Repeat(s.t, shortTTL/8, func(int) {
		ctx, cancel := context.WithTimeout(s.t.Context(), shortTTL)
		defer cancel()
		if v3 {
			s.renewLease(ctx, name)
			return
		}
		_, err := s.v2.Set(ctx, name, "", client.SetOptions{TTL: shortTTL, Refresh: true, Exist: client.Present})
		if client.IsCode(err, client.CodeKeyNotFound) {
			_, _ = s.v2.Set(ctx, name, "alive", client.SetOptions{TTL: shortTTL}) // the next round retries
		}
	})
}

// renewLease ignores failures, because the next round retries.
func (s *site) renewLease(ctx context.Context, name string) {
	now, err := s.v3.Get(ctx, name)
	if err != nil {
		return
	}
	if len(now.Kvs) > 0 {
		_, _ = s.v3.KeepAliveOnce(ctx, clientv3.LeaseID(now.Kvs[0].Lease))
		return
	}
	if lease, err := s.v3.Grant(ctx, int64(shortTTL.Seconds())); err == nil {
		_, _ = s.v3.Put(ctx, name, "alive", clientv3.WithLease(lease.ID))
	}
}

// dropHistory makes the server forget the events so far.
func (s *site) dropHistory(v3 bool) {
	server.Eventually(s.t, "the history is dropped", func() error {
		if v3 {
			now, err := s.v3.Put(s.t.Context(), "/other", "")
			if err == nil {
				_, err = s.v3.Compact(s.t.Context(), now.Header.Revision)
			}
			return err
		}
		for range 11 { // the history has 1,000 events
			if _, err := s.v2.Txn(s.t.Context(), slices.Repeat([]client.Op{{Method: "POST", Key: "/other"}}, 100)...); err != nil {
				return err
			}
		}
		return nil
	})
}

// key is what the law says about a key.
type key struct {
	value   string
	expires bool // by its own TTL or lease, or with a directory
}

// keys are those of a directory, by their relative names.
type keys map[string]key

// visible drops the hidden names of v2.
func (all keys) visible(v3 bool) keys {
	maps.DeleteFunc(all, func(name string, _ key) bool { return !v3 && strings.Contains(name, "/_") })
	return all
}

// read returns the keys of a directory, including the hidden keys.
func (s *site) read(v3 bool, dir string) (keys, error) {
	all := keys{}
	if v3 {
		r, err := s.v3.Get(s.t.Context(), dir+"/", clientv3.WithPrefix())
		if err != nil {
			return nil, err
		}
		for _, kv := range r.Kvs {
			all[string(kv.Key[len(dir):])] = key{string(kv.Value), kv.Lease != 0}
		}
		return all, nil
	}
	r, err := s.v2.Get(s.t.Context(), dir, client.GetOptions{Recursive: true, Quorum: true, Hidden: true})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return all, nil
	}
	if err == nil {
		all.add(r.Node, dir, false)
	}
	return all, err
}

func (all keys) add(n *client.Node, dir string, expires bool) {
	expires = expires || n.Expiration != nil
	if !n.Dir {
		all[n.Key[len(dir):]] = key{n.Value, expires}
	}
	for _, child := range n.Nodes {
		all.add(child, dir, expires)
	}
}
