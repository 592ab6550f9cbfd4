package access

import (
	"context"
	"encoding/base64"
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/types/known/emptypb"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

var services = []grpc.ServiceDesc{
	pb.KV_ServiceDesc, pb.Watch_ServiceDesc, pb.Lease_ServiceDesc, pb.Cluster_ServiceDesc,
	pb.Maintenance_ServiceDesc, pb.Auth_ServiceDesc, v3lockpb.Lock_ServiceDesc,
	v3electionpb.Election_ServiceDesc, grpc_health_v1.Health_ServiceDesc,
}

// mayCall is the table of docs/reference/security.md, written independently of the server's.
func mayCall(passwords, login, method string) bool {
	is := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(method) }
	switch {
	case passwords == "neither", strings.HasPrefix(login, "root"), is(`Health/|MemberList|Status|Authenticate`):
		return true
	case is(`Auth/|Cluster/|MoveLeader|Downgrade|Snapshot`):
		return false
	case passwords == "v2":
		return true
	}
	return login != stranger && !is(`Compact|Defragment|Hash`)
}

// requestFor returns a request that changes nothing which later ones depend on.
func requestFor(name string) any {
	key := []byte("/k")
	leader := &v3electionpb.LeaderKey{Name: key, Key: key, Lease: 1}
	switch name {
	case "Range", "RangeStream", "Put", "DeleteRange", "Unlock", "Leader", "Observe", "UserAdd":
		return &pb.RangeRequest{Key: key} // the first field of each
	case "Lock", "Campaign":
		return &v3lockpb.LockRequest{Name: key, Lease: 1}
	case "Proclaim", "Resign":
		return &v3electionpb.ResignRequest{Leader: leader}
	case "Txn":
		return &pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}}
	}
	return &emptypb.Empty{}
}

// call returns the outcome of the first message of any RPC.
func (g *rig) call(c *clientv3.Client, method string) error {
	ctx, cancel := context.WithCancel(g.ctx)
	defer cancel()
	if method == pb.Watch_Watch_FullMethodName {
		first := <-c.Watch(ctx, "/k", clientv3.WithCreatedNotify())
		return first.Err()
	}
	stream, err := c.ActiveConnection().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return err
	}
	return errors.Join(stream.SendMsg(requestFor(filepath.Base(method))), stream.CloseSend(), stream.RecvMsg(&emptypb.Empty{}))
}

func methods() (all []string) {
	for _, s := range services {
		for _, m := range s.Methods {
			all = append(all, "/"+s.ServiceName+"/"+m.MethodName)
		}
		for _, m := range s.Streams {
			all = append(all, "/"+s.ServiceName+"/"+m.StreamName)
		}
	}
	last := pb.Auth_AuthDisable_FullMethodName
	return append(slices.DeleteFunc(all, func(m string) bool { return m == last }), last)
}

// TestEveryCall tries each RPC as stranger, user and root. Package httpapi walks the router likewise.
func TestEveryCall(t *testing.T) {
	for passwords, logins := range map[string][]string{
		"neither": {stranger}, "v2": {stranger, ann2, root2},
		"v3": {stranger, ann3, root3}, "both": {stranger, ann3, root3},
	} {
		t.Run(passwords, func(t *testing.T) {
			t.Parallel()
			g := start(t, server.Options{})
			g.ok(g.v3(stranger).Put(g.ctx, "/k/leader", "for Observe"))
			g.protect(passwords)
			for _, login := range logins {
				c := g.v3(login)
				for _, method := range methods() {
					if err := g.call(c, method); isDenial(err) == mayCall(passwords, login, method) {
						t.Errorf("%q: %s: %v", login, method, err)
					}
				}
			}
		})
	}
}

func (g *rig) pando(args ...string) (string, error) {
	args = append([]string{"--endpoints", g.Endpoint, "--no-sync", "--timeout=1m", "--total-timeout=1m"}, args...)
	out, err := exec.CommandContext(g.ctx, server.Build(g.t), args...).CombinedOutput()
	if err != nil {
		err = errors.Join(err, errors.New(string(out)))
	}
	return string(out), err
}

func TestRootOfV3ManagesTheServer(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v3")
	g.ok(g.v3(root3).Put(g.ctx, "session-8f3a", ""))
	if strings.Contains(g.want(200, stranger, "GET /metrics"), "session-8f3a") {
		t.Error("/metrics names a key")
	}
	for _, flag := range []string{"--enable-v2=false", "--enable-v3=false", "--enable-v2"} {
		g.ok(nil, g.Stop())
		g = start(t, server.Options{Dir: g.Dir}, flag)
		for _, login := range []string{stranger, ann3, "root:wrong", "nobody:r3"} {
			g.want(401, login, "GET /v2/snapshot")
			g.want(401, login, "DELETE /v2/members/1")
		}
		g.want(404, root3, "DELETE /v2/members/1")
		g.want(200, root3, "GET /v2/snapshot", "X-Forwarded-For", "192.0.2.1")
		g.ok(g.pando("--username", root3, "backup", t.TempDir()+"/backup"))
		g.ok(g.pando("--username", root3, "share"))
		g.ok(g.pando("member", "list"))
	}
	g.ok(g.v3(root3).UserChangePassword(g.ctx, "root", "new"))
	g.want(401, root3, "GET /v2/shares")
	g.protectV2("root:new")
}

func TestRootOfV2InJSON(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{}) // whose v3 API is closed
	g.protect("v2")
	for login, status := range map[string]int{stranger: 403, ann2: 403, root2: 404} {
		g.want(status, login, `POST /v3/cluster/member/remove {"ID":1}`)
	}
}

func TestRefusedWritesAreNotProposed(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v3")
	clients := []*clientv3.Client{g.v3(stranger), g.v3(ann3)}
	index := func() uint64 {
		status, err := pb.NewMaintenanceClient(clients[0].ActiveConnection()).Status(g.ctx, &pb.StatusRequest{})
		g.ok(nil, err)
		return status.RaftIndex
	}
	const rounds = 10 // the server's own entries are fewer
	before := index()
	for _, c := range slices.Repeat(clients, rounds) {
		g.denied(c.Put(g.ctx, "other", ""))
		g.denied(c.Delete(g.ctx, "other"))
		g.denied(c.Txn(g.ctx).Then(clientv3.OpPut("other", "")).Commit())
		g.denied(c.RoleAdd(g.ctx, "other"))
	}
	if grown := index() - before; grown >= rounds {
		t.Errorf("the log grew by %d entries", grown)
	}
}

func TestTokenOfV2Root(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{}, "--enable-v3")
	g.protect("v2")
	login := func(password string) string {
		answer, err := g.v3(stranger).Authenticate(g.ctx, "root", password)
		g.ok(nil, err)
		return answer.Token
	}
	const request = "POST /v3/auth/user/list {}"
	token := login("r2")
	if strings.Contains(token, base64.RawStdEncoding.EncodeToString([]byte(root2))) || login("r2") != token {
		t.Errorf("the token %s has the password, or each login makes a record", token)
	}
	if backup := g.want(200, root2, "GET /v2/snapshot"); strings.Contains(backup, token) {
		t.Error("a backup has the token")
	}
	g.Kill() // a member that has not handed it out knows it, too
	g = start(t, server.Options{Dir: g.Dir}, "--enable-v3")
	g.want(200, stranger, request, "Authorization", token)
	g.want(401, stranger, request, "Authorization", token+"A")
	g.want(200, root2, `PUT /v2/auth/users/root {"user":"root","password":"new"}`)
	g.want(401, stranger, request, "Authorization", token)
	g.want(200, stranger, request, "Authorization", login("new"))
}
