//go:build long

package lives

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/keys"
)

// oddClient sends random requests of every kind, valid or not, to keys that no writer uses. It does
// not judge the answers: all members have to survive, and to have the same data afterwards.
//
// Some requests end or split a cluster of etcds alone. Those go only to Pandos, which have to refuse
// them or have them carried out alike. Each use of onlyPando names one.
type oddClient struct {
	*rand.Rand
	life *life
	sent []string // since the last check, with the answers
	// mayCompact is the highest revision at which it has asked for a compaction.
	mayCompact atomic.Int64
	alarmed    atomic.Bool // a step has raised an alarm

	to *member // of the request that is being made
}

// onlyPando reports whether the request that is being made goes to a Pando.
func (o *oddClient) onlyPando() bool { return !o.to.runsEtcd.Load() }

func (o *oddClient) rarely() bool { return o.IntN(8) == 0 }

func oneOf[T any](o *oddClient, among ...T) T { return pick(o.Rand, among) }

func (o *oddClient) send(ctx context.Context, m *member) error {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	o.to = m
	var request any
	var err error
	switch n := o.IntN(100); {
	case n < 35:
		method, target := o.keyRequestV2()
		request = method + " " + target
		_, err = m.requestIn(ctx, o.life.model.rootPassword(v2), method, target, "")
	case n < 37:
		method, target, body := o.userRequestV2()
		request = method + " " + target + " " + body
		_, err = m.requestIn(ctx, o.life.model.rootPassword(v2), method, target, body)
	default:
		request, err = o.sendV3(ctx)
	}
	o.sent = append(o.sent, fmt.Sprintf("%s %s (etcd: %t) %T %.2000v: %.150v",
		time.Now().Format("15:04:05.000"), m.Name, !o.onlyPando(), request, request, err))
	return nil
}

// oddRoots are the v2 directories that it writes below. Listings leave out the hidden ones.
var oddRoots = []string{"/odd", "/odd/_hidden", "/_odd"}

func (o *oddClient) keyRequestV2() (method, target string) {
	key := oneOf(o, "/odd", "/odd", oneOf(o, oddRoots...))
	method = oneOf(o, "PUT", "PUT", "PUT", "PUT", "POST", "DELETE", "DELETE", "GET")
	if method == "PUT" || !o.rarely() { // a root stays a directory
		key += oneOf(o, "/a", "/b", "/c")
	}
	for range oneOf(o, 0, 0, 0, 1, 1, 2) {
		key += oneOf(o, "/a", "/a", "/b", "/b", "/c", oneOf(o, "/ü <&>", "//a", "/.", "/\x00", "/a/"))
	}
	var query []string
	if o.IntN(20) == 0 && o.onlyPando() { // an etcd that starts from a snapshot has other bytes
		if o.IntN(2) == 0 {
			key += "/\xff"
		} else {
			query = []string{"value", "\xff"}
		}
	}
	maybe := func(oneIn int, name string, values ...string) {
		if o.IntN(oneIn) == 0 {
			query = append(query, name, oneOf(o, values...))
		}
	}
	if o.IntN(6) == 0 {
		query = append(query, "refresh", "true", "ttl", oneOf(o, "1", "1000", "0"))
	} else if o.IntN(4) > 0 && query == nil {
		query = append(query, "value", oneOf(o, "x", "y", "", "\"\n\u2028"))
	}
	maybe(4, "dir", "true")
	maybe(4, "ttl", "1", "2", "1000", "1000", "", "0", "-1", "9999999999", "18446744073709551615")
	maybe(3, "prevExist", "true", "true", "false")
	maybe(8, "prevValue", "x", "y", "", "\ufffd")
	maybe(10, "prevIndex", "0", fmt.Sprint(o.life.company.watches.index.Load()-o.Int64N(9)))
	maybe(3, "recursive", "true")
	maybe(3, "quorum", "true")
	maybe(8, "sorted", "true")
	maybe(8, "noValueOnSuccess", "true")
	return method, keys.Path(key, query...)
}

func (o *oddClient) userRequestV2() (method, target, body string) {
	user, role := oneOf(o, "ann", "bob"), oneOf(o, "readers", "writers")
	method = oneOf(o, "PUT", "PUT", "PUT", "DELETE")
	if o.IntN(2) == 0 {
		return method, "/v2/auth/users/" + user, fmt.Sprintf(`{"user":%q,%s}`, user, oneOf(o,
			`"password":"secret"`, fmt.Sprintf(`%q:[%q]`, oneOf(o, "grant", "revoke", "roles"), role)))
	}
	return method, "/v2/auth/roles/" + role, fmt.Sprintf(`{"role":%q,%q:{"kv":{%q:[%q]}}}`, role,
		oneOf(o, "permissions", "grant", "revoke"), oneOf(o, "read", "write"), oneOf(o, "/odd/*", "/odd/a"))
}

// readOdd adds all that odd requests can change to a member's details. etcd 3.4 does not tell the
// revision of its users, so beside it no member's is read.
func (m *member) readOdd(usersRevision bool) error {
	if usersRevision {
		r, err := m.AuthStatus(m.ctx, &pb.AuthStatusRequest{})
		if err != nil && status.Code(err) != codes.Unimplemented {
			return err
		}
		m.details["revision of the v3 users"] = fmt.Sprint(r.GetAuthRevision())
	}
	for _, root := range oddRoots {
		n, err := m.node(http.MethodGet, root, "recursive", "true", "sorted", "true", "quorum", "true")
		if ignore(err, errNotFound) != nil {
			return err
		}
		m.details["v2 tree "+root] = describe(n)
	}
	for _, path := range []string{"/v2/auth/users", "/v2/auth/roles"} {
		r, err := m.request(http.MethodGet, path, "")
		var list any
		if err != nil {
			m.details[path] = fmt.Sprint(r != nil) // etcd lists no user who has a deleted role
			continue
		} else if err := json.Unmarshal(r.Body, &list); err != nil {
			return err
		}
		m.details[path] = fmt.Sprint(list)
	}
	all, err := m.Range(m.ctx, &pb.RangeRequest{Key: []byte("0"), RangeEnd: []byte{0}})
	if err != nil {
		return err
	}
	m.details["odd v3 keys"] = fmt.Sprint(all.Kvs)
	leases, err := m.LeaseLeases(m.ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return err
	}
	var ids []int64
	for _, l := range leases.Leases {
		ids = append(ids, l.ID)
	}
	slices.Sort(ids)
	m.details["leases"] = fmt.Sprint(ids)
	return m.readUsers()
}

// describe prints a v2 tree without the seconds that are left, which each member counts by itself.
func describe(n *keys.Node) string {
	if n == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n%q=%q dir %t, indexes %d %d, expires %v",
		n.Key, n.Value, n.Dir, n.CreatedIndex, n.ModifiedIndex, n.Expiration)
	for _, child := range n.Nodes {
		b.WriteString(describe(child))
	}
	return b.String()
}

func (m *member) readUsers() error {
	users, err := m.UserList(m.ctx, &pb.AuthUserListRequest{})
	if err != nil {
		return err
	}
	roles, err := m.RoleList(m.ctx, &pb.AuthRoleListRequest{})
	if err != nil {
		return err
	}
	var all []any
	for _, name := range users.Users {
		r, err := m.UserGet(m.ctx, &pb.AuthUserGetRequest{Name: name})
		if err != nil {
			return err
		}
		all = append(all, name, r.Roles)
	}
	for _, name := range roles.Roles {
		r, err := m.RoleGet(m.ctx, &pb.AuthRoleGetRequest{Role: name})
		if err != nil {
			return err
		}
		if all = append(all, name); name != "root" { // Pando lists the rights that it implies, as etcd 3.6 does
			all = append(all, r.Perm)
		}
	}
	m.details["v3 users and roles"] = fmt.Sprintln(all...)
	return nil
}
