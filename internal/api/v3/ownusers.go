package v3

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
)

// OwnUsers changes users and roles in the member's own name, which is root's: its caller decides who
// may ask for that. A change that has been made already is no error.
type OwnUsers struct{ proposer *proposer }

// OwnUsers returns the way to do so.
func (s *Server) OwnUsers() OwnUsers { return OwnUsers{s.proposer} }

// change takes a request through the log. The error done means that it has no effect.
func (o OwnUsers) change(ctx context.Context, r *pb.InternalRaftRequest, done error) error {
	for {
		_, err := o.proposer.write(context.WithValue(ctx, ownKey{}, true), r)
		switch {
		case errors.Is(err, auth.ErrAuthOldRevision) && ctx.Err() == nil: // another change came first
		case errors.Is(err, done):
			return nil
		default:
			return fromMember(err)
		}
	}
}

// HasUser reports whether this member knows a user.
func (o OwnUsers) HasUser(name string) bool {
	_, err := o.proposer.db.Auth().UserGet(&pb.AuthUserGetRequest{Name: name})
	return err == nil
}

// AddUser adds a user who cannot log in with a password until it is given one.
func (o OwnUsers) AddUser(ctx context.Context, name string) error {
	if o.HasUser(name) {
		return nil
	}
	add := &pb.AuthUserAddRequest{Name: name, Password: rand.Text(), HashedPassword: noHash}
	return o.change(ctx, &pb.InternalRaftRequest{AuthUserAdd: add}, auth.ErrUserAlreadyExist)
}

// HasRole reports whether this member knows a role.
func (o OwnUsers) HasRole(name string) bool {
	_, err := o.proposer.db.Auth().RoleGet(&pb.AuthRoleGetRequest{Role: name})
	return err == nil
}

// AddRole adds a role that allows nothing.
func (o OwnUsers) AddRole(ctx context.Context, name string) error {
	if o.HasRole(name) {
		return nil
	}
	return o.change(ctx, &pb.InternalRaftRequest{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: name}}, auth.ErrRoleAlreadyExist)
}

// RevokeRole takes a role from a user.
func (o OwnUsers) RevokeRole(ctx context.Context, user, role string) error {
	revoke := &pb.AuthUserRevokeRoleRequest{Name: user, Role: role}
	return o.change(ctx, &pb.InternalRaftRequest{AuthUserRevokeRole: revoke}, auth.ErrRoleNotGranted)
}

// GrantPermission lets a role read or write a range.
func (o OwnUsers) GrantPermission(ctx context.Context, role string, p *authpb.Permission) error {
	grant := &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p}
	return o.change(ctx, &pb.InternalRaftRequest{AuthRoleGrantPermission: grant}, nil)
}

// RevokePermission takes both rights to a range from a role.
func (o OwnUsers) RevokePermission(ctx context.Context, role string, p *authpb.Permission) error {
	revoke := &pb.AuthRoleRevokePermissionRequest{Role: role, Key: p.Key, RangeEnd: p.RangeEnd}
	return o.change(ctx, &pb.InternalRaftRequest{AuthRoleRevokePermission: revoke}, auth.ErrPermissionNotGranted)
}

// GrantRole gives a user a role, and adds the user and the role if they are missing.
func (o OwnUsers) GrantRole(ctx context.Context, user, role string) error {
	if err := o.AddRole(ctx, role); err != nil {
		return err
	}
	if err := o.AddUser(ctx, user); err != nil {
		return err
	}
	has, _ := o.proposer.db.Auth().UserGet(&pb.AuthUserGetRequest{Name: user}) // the grant reports a missing user
	if slices.Contains(has.GetRoles(), role) {
		return nil
	}
	return o.change(ctx, &pb.InternalRaftRequest{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: user, Role: role}}, nil)
}

// RemoveRole removes a role, also from its users.
func (o OwnUsers) RemoveRole(ctx context.Context, name string) error {
	return o.change(ctx, &pb.InternalRaftRequest{AuthRoleDelete: &pb.AuthRoleDeleteRequest{Role: name}}, auth.ErrRoleNotFound)
}

// RemoveUser removes a user.
func (o OwnUsers) RemoveUser(ctx context.Context, name string) error {
	return o.change(ctx, &pb.InternalRaftRequest{AuthUserDelete: &pb.AuthUserDeleteRequest{Name: name}}, auth.ErrUserNotFound)
}

// Enable switches authentication on.
func (o OwnUsers) Enable(ctx context.Context) error {
	if o.proposer.db.Auth().IsAuthEnabled() {
		return nil
	}
	return o.change(ctx, &pb.InternalRaftRequest{AuthEnable: &pb.AuthEnableRequest{}}, nil)
}
