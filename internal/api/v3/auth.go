package v3

import (
	"context"
	"crypto/rand"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// authServer changes and shows users and roles. They are etcd's, and not those of the v2 API. Changes go through the log as etcd
// 3.5 writes them. Whether the caller may make them is decided when they are carried out.
type authServer struct {
	service
	pb.UnimplementedAuthServer
	pace loginPace
}

// change takes a request about users and roles through the log. Before anything was written by the v3 API there are none, and
// only a new one makes a database.
func change[A answer](ctx context.Context, a *authServer, r *pb.InternalRaftRequest) (none A, err error) {
	if err := a.read(ctx, false); err != nil {
		return none, asStatus(err)
	}
	if !a.db.IsOpen() {
		if err := refuseWithoutUsers(r); err != nil {
			return none, asStatus(err)
		}
	}
	return propose[A](ctx, a.proposer, r)
}

// AuthEnable implements pb.AuthServer, as the other methods do. It needs a user root with a role root.
func (a *authServer) AuthEnable(ctx context.Context, r *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	return change[*pb.AuthEnableResponse](ctx, a, &pb.InternalRaftRequest{AuthEnable: r})
}

// AuthDisable lets everybody do everything again.
func (a *authServer) AuthDisable(ctx context.Context, r *pb.AuthDisableRequest) (*pb.AuthDisableResponse, error) {
	if err := a.read(ctx, false); err != nil {
		return nil, asStatus(err)
	}
	if !a.db.IsOpen() {
		return &pb.AuthDisableResponse{Header: a.header(0)}, nil
	}
	return change[*pb.AuthDisableResponse](ctx, a, &pb.InternalRaftRequest{AuthDisable: r})
}

// UserAdd adds a user.
func (a *authServer) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (*pb.AuthUserAddResponse, error) {
	err := checkName(r.Name)
	if r.GetOptions().GetNoPassword() {
		r.Password, r.HashedPassword = rand.Text(), noHash // the log never has a client's password
	} else if err == nil {
		r.Password, r.HashedPassword, err = a.hashed(ctx, r.Password, r.HashedPassword)
	}
	if err != nil {
		return nil, asStatus(err)
	}
	return change[*pb.AuthUserAddResponse](ctx, a, &pb.InternalRaftRequest{AuthUserAdd: r})
}

// UserChangePassword gives a user another password. The tokens that the old one has got end.
func (a *authServer) UserChangePassword(ctx context.Context, r *pb.AuthUserChangePasswordRequest) (*pb.AuthUserChangePasswordResponse, error) {
	if r.Password == "" && r.HashedPassword == "" { // nobody can log in any more, also under etcd 3.4
		r.Password, r.HashedPassword = rand.Text(), noHash
	} else {
		var err error
		if r.Password, r.HashedPassword, err = a.hashed(ctx, r.Password, r.HashedPassword); err != nil {
			return nil, asStatus(err)
		}
	}
	return change[*pb.AuthUserChangePasswordResponse](ctx, a, &pb.InternalRaftRequest{AuthUserChangePassword: r})
}

// UserDelete removes a user, and the certificates that the cluster has issued for it.
func (a *authServer) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (done *pb.AuthUserDeleteResponse, err error) {
	err = a.options.Dismiss.Run(ctx, r.Name, func(ctx context.Context) (err error) {
		done, err = change[*pb.AuthUserDeleteResponse](ctx, a, &pb.InternalRaftRequest{AuthUserDelete: r})
		return err
	})
	return done, asStatus(err)
}

// UserGrantRole gives a user a role.
func (a *authServer) UserGrantRole(ctx context.Context, r *pb.AuthUserGrantRoleRequest) (*pb.AuthUserGrantRoleResponse, error) {
	return change[*pb.AuthUserGrantRoleResponse](ctx, a, &pb.InternalRaftRequest{AuthUserGrantRole: r})
}

// UserRevokeRole takes it away.
func (a *authServer) UserRevokeRole(ctx context.Context, r *pb.AuthUserRevokeRoleRequest) (*pb.AuthUserRevokeRoleResponse, error) {
	return change[*pb.AuthUserRevokeRoleResponse](ctx, a, &pb.InternalRaftRequest{AuthUserRevokeRole: r})
}

// RoleAdd adds a role that allows nothing.
func (a *authServer) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	if err := checkName(r.Name); err != nil {
		return nil, asStatus(err)
	}
	return change[*pb.AuthRoleAddResponse](ctx, a, &pb.InternalRaftRequest{AuthRoleAdd: r})
}

// RoleDelete removes a role, also from the users that have it.
func (a *authServer) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	return change[*pb.AuthRoleDeleteResponse](ctx, a, &pb.InternalRaftRequest{AuthRoleDelete: r})
}

// RoleGrantPermission lets a role read or write a range of keys.
func (a *authServer) RoleGrantPermission(ctx context.Context, r *pb.AuthRoleGrantPermissionRequest) (*pb.AuthRoleGrantPermissionResponse, error) {
	if r.Perm == nil { // which ends an etcd 3.4 that finds it in the log
		return nil, asStatus(auth.ErrPermissionNotGiven)
	}
	return change[*pb.AuthRoleGrantPermissionResponse](ctx, a, &pb.InternalRaftRequest{AuthRoleGrantPermission: r})
}

// RoleRevokePermission takes that away.
func (a *authServer) RoleRevokePermission(ctx context.Context, r *pb.AuthRoleRevokePermissionRequest) (*pb.AuthRoleRevokePermissionResponse, error) {
	return change[*pb.AuthRoleRevokePermissionResponse](ctx, a, &pb.InternalRaftRequest{AuthRoleRevokePermission: r})
}

// AuthStatus tells everybody whether authentication is on.
func (a *authServer) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	if err := a.read(ctx, false); err != nil {
		return nil, asStatus(err)
	}
	users := a.db.Auth()
	return &pb.AuthStatusResponse{Header: a.header(0), Enabled: users.IsAuthEnabled(), AuthRevision: users.Revision()}, nil
}

// look answers a question about users and roles without an entry in the log.
func look[Q any, A answer](ctx context.Context, a *authServer, may rule, ask func(auth.AuthStore, Q) (A, error), r Q) (none A, err error) {
	if err := a.read(ctx, false); err != nil {
		return none, asStatus(err)
	}
	var found A
	err = a.authorizer.permitted(ctx, may, func() (err error) {
		found, err = ask(a.db.Auth(), r)
		return err
	})
	if err != nil {
		return none, asStatus(err)
	}
	m := found.ProtoReflect() // the store gives it no header
	m.Set(m.Descriptor().Fields().ByName("header"), protoreflect.ValueOf(a.header(0).ProtoReflect()))
	return found, nil
}

// UserGet tells the roles of a user, to root and to the user.
func (a *authServer) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	return look(ctx, a, isRootOr(func(_ auth.AuthStore, who *auth.AuthInfo) bool { return who.Username == r.Name }), auth.AuthStore.UserGet, r)
}

// RoleGet tells what a role allows, to root and to users that have it.
func (a *authServer) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	return look(ctx, a, isRootOr(func(users auth.AuthStore, who *auth.AuthInfo) bool {
		self, err := users.UserGet(&pb.AuthUserGetRequest{Name: who.Username})
		return err == nil && slices.Contains(self.Roles, r.Role)
	}), auth.AuthStore.RoleGet, r)
}

// UserList lists the names of all users.
func (a *authServer) UserList(ctx context.Context, r *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return look(ctx, a, isRoot, auth.AuthStore.UserList, r)
}

// RoleList lists the names of all roles.
func (a *authServer) RoleList(ctx context.Context, r *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	return look(ctx, a, isRoot, auth.AuthStore.RoleList, r)
}

// refuseWithoutUsers is etcd's answer to a change that comes to nothing where there are neither users nor roles, so that no
// database is made for it. It is nil for a new user or role.
func refuseWithoutUsers(r *pb.InternalRaftRequest) error {
	switch {
	case r.AuthUserAdd != nil && r.AuthUserAdd.Name == "":
		return auth.ErrUserEmpty
	case r.AuthRoleAdd != nil && r.AuthRoleAdd.Name == "":
		return auth.ErrRoleEmpty
	case r.AuthUserAdd != nil, r.AuthRoleAdd != nil:
		return nil
	case r.AuthEnable != nil:
		return auth.ErrRootUserNotExist
	case r.AuthRoleGrantPermission != nil, r.AuthRoleRevokePermission != nil, r.AuthRoleDelete != nil:
		return auth.ErrRoleNotFound
	}
	return auth.ErrUserNotFound
}
