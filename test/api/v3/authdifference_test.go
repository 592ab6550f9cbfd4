package v3

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// authStep is a request of somebody: a user who has logged in, nobody (""), or a token that was never given out.
type authStep struct {
	who     string
	method  string // of package etcdserverpb, as KV/Put
	request proto.Message
	later   string // the answer of etcd 3.5, where 3.4 has another one
}

func allow(role, key, end string, what authpb.Permission_Type) *pb.AuthRoleGrantPermissionRequest {
	return &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: &authpb.Permission{Key: []byte(key), RangeEnd: []byte(end), PermType: what}}
}

func ranged(key, end string) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(key), RangeEnd: []byte(end)}
}

func putting(key string) *pb.PutRequest { return &pb.PutRequest{Key: []byte(key), Value: []byte("v")} }

func reading(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: ranged(key, "")}}
}

func writing(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: putting(key)}}
}

func login(name, password string) *pb.AuthenticateRequest {
	return &pb.AuthenticateRequest{Name: name, Password: password}
}

// The answers of etcd 3.5 to a client without a user, and to a user without the right.
const (
	unknown = "InvalidArgument: etcdserver: user name is empty"
	denied  = "PermissionDenied: etcdserver: permission denied"
)

// stranger is the token that nobody has.
const stranger = "abcdefghijklmnop.1"

// noUsersSteps come before there are any.
var noUsersSteps = []authStep{
	{"", "Auth/UserList", &pb.AuthUserListRequest{}, ""},
	{"", "Auth/RoleList", &pb.AuthRoleListRequest{}, ""},
	{"", "Auth/UserGet", &pb.AuthUserGetRequest{Name: "ann"}, ""},
	{"", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "ann"}, ""},
	{"", "Auth/UserDelete", &pb.AuthUserDeleteRequest{Name: "ann"}, ""},
	{"", "Auth/UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: "ann", Password: "a"}, ""},
	{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "ann", Role: "a"}, ""},
	{"", "Auth/UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: "ann", Role: "a"}, ""},
	{"", "Auth/RoleDelete", &pb.AuthRoleDeleteRequest{Role: "a"}, ""},
	{"", "Auth/RoleGrantPermission", allow("a", "a", "", authpb.READ), ""},
	{"", "Auth/RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: "a", Key: []byte("a")}, ""},
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Password: "a"}, ""},
	{"", "Auth/RoleAdd", &pb.AuthRoleAddRequest{}, ""},
	{"", "Auth/AuthEnable", &pb.AuthEnableRequest{}, ""},
	{"", "Auth/AuthDisable", &pb.AuthDisableRequest{}, ""},
	{"", "Auth/Authenticate", login("ann", "a"), ""},
}

// makingSteps make users and roles, and turn authentication on.
var makingSteps = []authStep{
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "root", Password: "r"}, ""},
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "root", Password: "r"}, ""},
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "ann", Password: "a"}, ""},
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "bob", Password: "b"}, ""},
	{"", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "cert", Options: &authpb.UserAddOptions{NoPassword: true}}, ""},
	{"", "Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: "app"}, ""},
	{"", "Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: "app"}, ""},
	{"", "Auth/RoleGrantPermission", allow("app", "a/", "a0", authpb.READWRITE), ""},
	{"", "Auth/RoleGrantPermission", allow("app", "b/", "b0", authpb.READ), ""},
	{"", "Auth/RoleGrantPermission", allow("app", "c", "", authpb.WRITE), ""},
	{"", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "app"}, ""},
	{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "ann", Role: "app"}, ""},
	{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "ann", Role: "app"}, ""},
	{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "ann", Role: "none"}, ""},
	{"", "Auth/UserGet", &pb.AuthUserGetRequest{Name: "ann"}, ""},
	{"", "Auth/AuthEnable", &pb.AuthEnableRequest{}, ""},
	{"", "Auth/UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}, ""},
	{"", "KV/Put", putting("a/1"), ""},
	{"", "KV/Put", putting("b/1"), ""},
	{"", "Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: 7, TTL: 600}, ""},
	{"", "KV/Put", &pb.PutRequest{Key: []byte("d/leased"), Lease: 7}, ""},
	{"", "Auth/Authenticate", login("root", "r"), ""},
	{"", "Auth/AuthEnable", &pb.AuthEnableRequest{}, ""},
}

// enabledSteps find out what is enforced.
var enabledSteps = []authStep{
	{"", "Auth/AuthEnable", &pb.AuthEnableRequest{}, ""},
	{"", "Auth/Authenticate", login("root", "wrong"), ""},
	{"", "Auth/Authenticate", login("nobody", "r"), ""},
	{"", "Auth/Authenticate", login("cert", ""), ""},
	{"", "Auth/Authenticate", login("root", "r"), ""},
	{"", "Auth/Authenticate", login("ann", "a"), ""},
	{"", "Auth/Authenticate", login("bob", "b"), ""},

	{"", "KV/Range", ranged("a/1", ""), ""},
	{"", "KV/Put", putting("a/1"), ""},
	{"", "KV/DeleteRange", &pb.DeleteRangeRequest{Key: []byte("a/1")}, ""},
	{"", "KV/Txn", &pb.TxnRequest{Success: []*pb.RequestOp{reading("a/1")}}, ""},
	{"", "KV/Compact", &pb.CompactionRequest{Revision: 2}, unknown},
	{"", "Auth/UserList", &pb.AuthUserListRequest{}, ""},
	{"", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "app"}, ""},
	{"", "Maintenance/Hash", &pb.HashRequest{}, unknown},
	{"", "Maintenance/Defragment", &pb.DefragmentRequest{}, unknown},
	{"", "Cluster/MemberAdd", &pb.MemberAddRequest{PeerURLs: []string{"http://127.0.0.1:1"}}, ""},
	{stranger, "KV/Range", ranged("a/1", ""), ""},
	{stranger, "KV/Put", putting("a/1"), ""},
	{stranger, "Auth/UserList", &pb.AuthUserListRequest{}, ""},

	{"ann", "KV/Range", ranged("a/1", ""), ""},
	{"ann", "KV/Range", ranged("a/", "a0"), ""},
	{"ann", "KV/Range", ranged("a/", "b"), ""},
	{"ann", "KV/Range", ranged("a/", "\x00"), ""},
	{"ann", "KV/Range", ranged("b/1", "a"), ""},
	{"ann", "KV/Range", ranged("c", ""), ""},
	{"ann", "KV/Put", putting("a/2"), ""},
	{"ann", "KV/Put", putting("b/1"), ""},
	{"ann", "KV/Put", putting("c"), ""},
	{"ann", "KV/Put", &pb.PutRequest{Key: []byte("c"), PrevKv: true}, ""},
	{"ann", "KV/Put", &pb.PutRequest{Key: []byte("a/3"), Lease: 7}, ""},
	{"ann", "KV/DeleteRange", &pb.DeleteRangeRequest{Key: []byte("a/2")}, ""},
	{"ann", "KV/DeleteRange", &pb.DeleteRangeRequest{Key: []byte("a/"), RangeEnd: []byte{0}}, ""},
	{"ann", "KV/Txn", &pb.TxnRequest{Success: []*pb.RequestOp{reading("a/1")}, Failure: []*pb.RequestOp{reading("b/1")}}, ""},
	{"ann", "KV/Txn", &pb.TxnRequest{Success: []*pb.RequestOp{reading("a/1")}, Failure: []*pb.RequestOp{reading("d")}}, ""},
	{"ann", "KV/Txn", &pb.TxnRequest{Success: []*pb.RequestOp{writing("a/4"), writing("b/4")}}, ""},
	{"ann", "Lease/LeaseRevoke", &pb.LeaseRevokeRequest{ID: 7}, ""},
	{"ann", "Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: 7, Keys: true}, denied},
	{"ann", "Auth/UserGet", &pb.AuthUserGetRequest{Name: "ann"}, ""},
	{"ann", "Auth/UserGet", &pb.AuthUserGetRequest{Name: "bob"}, ""},
	{"ann", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "app"}, ""},
	{"ann", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "root"}, ""},
	{"ann", "Auth/RoleList", &pb.AuthRoleListRequest{}, ""},
	{"ann", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "eve", Password: "e"}, ""},
	{"ann", "Auth/AuthDisable", &pb.AuthDisableRequest{}, ""},
	{"ann", "Maintenance/Hash", &pb.HashRequest{}, denied},
	{"ann", "Maintenance/MoveLeader", &pb.MoveLeaderRequest{TargetID: 1}, denied},
	{"ann", "Cluster/MemberRemove", &pb.MemberRemoveRequest{ID: 1}, ""},
	{"bob", "KV/Range", ranged("a/1", ""), ""},

	{"root", "KV/Range", ranged("\x00", "\x00"), ""},
	{"root", "Auth/UserList", &pb.AuthUserListRequest{}, ""},
	{"root", "Auth/RoleList", &pb.AuthRoleListRequest{}, ""},
	{"root", "Auth/RoleGet", &pb.AuthRoleGetRequest{Role: "root"}, ""},
	{"root", "Auth/UserDelete", &pb.AuthUserDeleteRequest{Name: "root"}, ""},
	{"root", "Auth/RoleDelete", &pb.AuthRoleDeleteRequest{Role: "root"}, ""},
	{"root", "Auth/UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: "root", Role: "root"}, ""},
	{"root", "Auth/UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: "bob", Role: "app"}, ""},
	{"root", "Auth/RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: "app", Key: []byte("none")}, ""},
	{"root", "Auth/RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: "app", Key: []byte("b/"), RangeEnd: []byte("b0")}, ""},
	{"ann", "KV/Range", ranged("b/1", ""), ""},
	{"root", "Auth/UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: "ann", Password: "new"}, ""},
	{"ann", "KV/Range", ranged("a/1", ""), ""},
	{"", "Auth/Authenticate", login("ann", "a"), ""},
	{"", "Auth/Authenticate", login("ann", "new"), ""},
	{"ann", "KV/Range", ranged("a/1", ""), ""},
	{"root", "Auth/RoleDelete", &pb.AuthRoleDeleteRequest{Role: "app"}, ""},
	{"ann", "KV/Range", ranged("a/1", ""), ""},
	{"root", "Auth/UserDelete", &pb.AuthUserDeleteRequest{Name: "bob"}, ""},
	{"bob", "KV/Range", ranged("a/1", ""), ""},
	{"root", "Auth/AuthDisable", &pb.AuthDisableRequest{}, ""},
	{"", "KV/Range", ranged("a/1", ""), ""},
	{"", "Auth/AuthDisable", &pb.AuthDisableRequest{}, ""},
	{"", "Auth/Authenticate", login("root", "r"), ""},
}

// actors are the users of one server, with their tokens.
type actors struct {
	conn   *grpc.ClientConn
	tokens map[string]string
}

// newActors connects them without etcd's client, which repeats what is refused.
func newActors(t *testing.T, endpoint string) *actors {
	t.Helper()
	return &actors{content.Dial(t, endpoint, nil), map[string]string{}}
}

// take sends the request of a step and returns the answer as text, without what two clusters need not have in common.
func (a *actors) take(t *testing.T, s authStep) string {
	t.Helper()
	method := strings.Replace(s.method, "/", ".", 1)
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("etcdserverpb." + method))
	if err != nil {
		t.Fatal(err)
	}
	kind, err := protoregistry.GlobalTypes.FindMessageByName(found.(protoreflect.MethodDescriptor).Output().FullName())
	if err != nil {
		t.Fatal(err)
	}
	answer := kind.New().Interface()
	ctx := server.Context(t)
	if token := a.tokens[s.who]; token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
	} else if s.who == stranger {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", stranger)
	}
	if err := a.conn.Invoke(ctx, "/etcdserverpb."+s.method, s.request, answer); err != nil {
		return fmt.Sprintf("%v: %s", status.Code(err), status.Convert(err).Message())
	}
	if header := answer.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader(); header != nil {
		header.ClusterId, header.MemberId, header.RaftTerm = 0, 0, 0
	}
	if logged, ok := answer.(*pb.AuthenticateResponse); ok {
		a.tokens[s.request.(*pb.AuthenticateRequest).Name], logged.Token = logged.Token, ""
	}
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(answer)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", data)
}

// TestUsersAreEtcds: users, roles and what they may do get the answers of etcd 3.4, or those of 3.5 where it has become stricter.
func TestUsersAreEtcds(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	ours := newActors(t, start(t, "", cheap).Endpoint)
	theirs := newActors(t, server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2", cheap}}).Endpoint)
	for _, steps := range [][]authStep{noUsersSteps, makingSteps, enabledSteps} {
		for i, s := range steps {
			got, want := ours.take(t, s), theirs.take(t, s)
			if s.later != "" {
				want = s.later
			}
			if got != want {
				t.Errorf("%d, %q: %s %v:\n got %s\nwant %s", i, s.who, s.method, s.request, got, want)
			}
		}
	}
}

// TestPasswords: only the hash of a password is kept, and a client may send a hash instead. Names that no database could keep are refused.
func TestPasswords(t *testing.T) {
	t.Parallel()
	hash, err := bcrypt.GenerateFromPassword([]byte("x"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	hashed := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	s := start(t, "", cheap)
	protect(t, connect(t, s))
	a, long := newActors(t, s.Endpoint), strings.Repeat("long", 30)
	for _, step := range []struct {
		authStep
		refused bool
	}{
		{authStep{"", "Auth/Authenticate", login("root", "rootpw"), ""}, false},
		{authStep{"root", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "hashed", HashedPassword: hashed(string(hash))}, ""}, false},
		{authStep{"", "Auth/Authenticate", login("hashed", "x"), ""}, false},
		{authStep{"", "Auth/Authenticate", login("hashed", ""), ""}, true},
		{authStep{"root", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "other", HashedPassword: hashed("x")}, ""}, true},
		{authStep{"root", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: "slow", HashedPassword: hashed("$2a$31" + string(hash[6:]))}, ""}, true},
		{authStep{"root", "Auth/UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: "hashed", Password: long}, ""}, false},
		{authStep{"", "Auth/Authenticate", login("hashed", long), ""}, false},
		{authStep{"", "Auth/Authenticate", login("hashed", "x"), ""}, true},
		{authStep{"root", "Auth/UserAdd", &pb.AuthUserAddRequest{Name: strings.Repeat("long", 10_000), Password: "x"}, ""}, true},
		{authStep{"root", "Auth/RoleAdd", &pb.AuthRoleAddRequest{Name: strings.Repeat("long", 10_000)}, ""}, true},
		{authStep{"root", "Auth/RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: "app"}, ""}, true},
		{authStep{"root", "Auth/UserList", &pb.AuthUserListRequest{}, ""}, false},
	} {
		if got := a.take(t, step.authStep); failed(got) != step.refused {
			t.Errorf("%s %.100v: %s", step.method, step.request, got)
		}
	}
}
