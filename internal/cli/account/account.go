// Package account lets the command-line client work on the users and roles of either API through one
// interface. Package client has the v2 side, and this package the v3 side.
package account

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3conn"
)

// Registry has users and roles, with the methods of client.Client.
type Registry interface {
	Users(ctx context.Context) ([]string, error)
	User(ctx context.Context, name string) (client.User, error)
	AddUser(ctx context.Context, name, password string) error
	SetPassword(ctx context.Context, name, password string) error
	GrantUser(ctx context.Context, name string, roles []string) error
	RevokeUser(ctx context.Context, name string, roles []string) error
	RemoveUser(ctx context.Context, name string) error

	Roles(ctx context.Context) ([]string, error)
	Role(ctx context.Context, name string) (client.Role, error)
	AddRole(ctx context.Context, name string) error
	GrantRole(ctx context.Context, name string, more client.Grants) error
	RevokeRole(ctx context.Context, name string, less client.Grants) error
	RemoveRole(ctx context.Context, name string) error

	AuthEnabled(ctx context.Context) (bool, error)
	EnableAuth(ctx context.Context) error
	DisableAuth(ctx context.Context) error
}

// RegistryOf returns the users and roles of a space's API.
func RegistryOf(space keyspace.Space) Registry {
	if v3, ok := space.(*keyspace.V3); ok {
		return v3Accounts{pb.NewAuthClient(v3)}
	}
	return space.(*keyspace.V2).Client
}

// noEnd is the lowest key, and as the end of a range it means that the range has no end.
const noEnd = "\x00"

// rootName is the user and the role that may do everything.
const rootName = "root"

var errNoPassword = errors.New("the password is empty")

// v3Accounts shows the ranges of v3's roles as v2's patterns.
type v3Accounts struct{ auth pb.AuthClient }

func (a v3Accounts) Users(ctx context.Context) ([]string, error) {
	r, err := a.auth.UserList(ctx, &pb.AuthUserListRequest{})
	return r.GetUsers(), err
}

func (a v3Accounts) User(ctx context.Context, name string) (client.User, error) {
	r, err := a.auth.UserGet(ctx, &pb.AuthUserGetRequest{Name: name})
	return client.User{Name: name, Roles: r.GetRoles()}, err
}

// AddUser gives root its role at once, as the v2 API does.
func (a v3Accounts) AddUser(ctx context.Context, name, password string) error {
	if password == "" {
		return errNoPassword
	}
	r := &pb.AuthUserAddRequest{Name: name, Password: password, Options: &authpb.UserAddOptions{}}
	_, err := a.auth.UserAdd(ctx, r, v3conn.Slow{})
	if err != nil || name != rootName {
		return err
	}
	return a.makeRoot(ctx)
}

func (a v3Accounts) makeRoot(ctx context.Context) error {
	if err := a.AddRole(ctx, rootName); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
		return err
	}
	return a.GrantUser(ctx, rootName, []string{rootName})
}

func (a v3Accounts) SetPassword(ctx context.Context, name, password string) error {
	if password == "" {
		return errNoPassword
	}
	r := &pb.AuthUserChangePasswordRequest{Name: name, Password: password}
	_, err := a.auth.UserChangePassword(ctx, r, v3conn.Slow{})
	return err
}

// GrantUser takes a request for each role, so it first checks that all exist.
func (a v3Accounts) GrantUser(ctx context.Context, name string, roles []string) error {
	for _, role := range roles {
		if _, err := a.Role(ctx, role); err != nil && role != rootName {
			return fmt.Errorf("%s: %w", role, err)
		}
	}
	for _, role := range roles {
		if _, err := a.auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: role}); err != nil {
			return err
		}
	}
	return nil
}

func (a v3Accounts) RevokeUser(ctx context.Context, name string, roles []string) error {
	u, err := a.User(ctx, name)
	if err != nil {
		return err
	}
	for _, role := range roles {
		if !slices.Contains(u.Roles, role) {
			return fmt.Errorf("%s: %w", role, rpctypes.ErrRoleNotGranted)
		}
	}
	for _, role := range roles {
		if _, err := a.auth.UserRevokeRole(ctx, &pb.AuthUserRevokeRoleRequest{Name: name, Role: role}); err != nil {
			return err
		}
	}
	return nil
}

func (a v3Accounts) RemoveUser(ctx context.Context, name string) error {
	_, err := a.auth.UserDelete(ctx, &pb.AuthUserDeleteRequest{Name: name})
	return err
}

func (a v3Accounts) Roles(ctx context.Context) ([]string, error) {
	r, err := a.auth.RoleList(ctx, &pb.AuthRoleListRequest{})
	return r.GetRoles(), err
}

// patternOf writes a range as a key, as a prefix with *, or otherwise as [from, end).
func patternOf(p *authpb.Permission) string {
	from, end := string(p.Key), string(p.RangeEnd)
	switch {
	case end == "":
		return keyspace.Printable(from)
	case from <= noEnd && end == noEnd:
		return "*"
	case end == clientv3.GetPrefixRangeEnd(from):
		return keyspace.Printable(from) + "*"
	case end == noEnd:
		return "[" + keyspace.Printable(from) + ", ...)"
	}
	return "[" + keyspace.Printable(from) + ", " + keyspace.Printable(end) + ")"
}

func (a v3Accounts) Role(ctx context.Context, name string) (client.Role, error) {
	r, err := a.auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: name})
	var g client.Grants
	for _, p := range r.GetPerm() {
		if p.PermType != authpb.Permission_WRITE {
			g.Read = append(g.Read, patternOf(p))
		}
		if p.PermType != authpb.Permission_READ {
			g.Write = append(g.Write, patternOf(p))
		}
	}
	if name == rootName {
		g = client.Grants{Read: []string{"*"}, Write: []string{"*"}}
	}
	return client.Role{Role: name, Permissions: client.Permissions{KV: g}}, err
}

func (a v3Accounts) AddRole(ctx context.Context, name string) error {
	_, err := a.auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name})
	return err
}

func (a v3Accounts) GrantRole(ctx context.Context, name string, more client.Grants) error {
	return a.changeRole(ctx, name, more, true)
}

func (a v3Accounts) RevokeRole(ctx context.Context, name string, less client.Grants) error {
	return a.changeRole(ctx, name, less, false)
}

// changeRole adds or takes rights. A grant of the v3 API replaces the rights to its range, so those
// that are not named are granted again.
func (a v3Accounts) changeRole(ctx context.Context, name string, g client.Grants, grant bool) error {
	role, err := a.auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: name})
	if err != nil {
		return err
	}
	for _, pattern := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Read, g.Write)))) {
		p, mayRead, mayWrite := permissionFor(pattern, role.Perm)
		read, write := slices.Contains(g.Read, pattern), slices.Contains(g.Write, pattern)
		if !grant && !(read && mayRead || write && mayWrite) {
			return fmt.Errorf("%s: %w", pattern, rpctypes.ErrPermissionNotGranted)
		}
		if read {
			mayRead = grant
		}
		if write {
			mayWrite = grant
		}
		if err := a.setRights(ctx, name, p, mayRead, mayWrite); err != nil {
			return err
		}
	}
	return nil
}

// permissionFor returns the range of a pattern, and the rights that a role has to it.
func permissionFor(pattern string, granted []*authpb.Permission) (p *authpb.Permission, read, write bool) {
	from, end := pattern, ""
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		from, end = max(prefix, noEnd), clientv3.GetPrefixRangeEnd(prefix)
	}
	for _, p := range granted {
		if patternOf(p) == pattern || (string(p.Key) == from && string(p.RangeEnd) == end) {
			return p, p.PermType != authpb.Permission_WRITE, p.PermType != authpb.Permission_READ
		}
	}
	return &authpb.Permission{Key: []byte(from), RangeEnd: []byte(end)}, false, false
}

func (a v3Accounts) setRights(ctx context.Context, role string, p *authpb.Permission, read, write bool) error {
	switch {
	case read && write:
		p.PermType = authpb.Permission_READWRITE
	case read:
		p.PermType = authpb.Permission_READ
	case write:
		p.PermType = authpb.Permission_WRITE
	default:
		r := &pb.AuthRoleRevokePermissionRequest{Role: role, Key: p.Key, RangeEnd: p.RangeEnd}
		_, err := a.auth.RoleRevokePermission(ctx, r)
		return err
	}
	_, err := a.auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p})
	return err
}

func (a v3Accounts) RemoveRole(ctx context.Context, name string) error {
	_, err := a.auth.RoleDelete(ctx, &pb.AuthRoleDeleteRequest{Role: name})
	return err
}

// EnableAuth also serves a root that etcdctl has added without its role.
func (a v3Accounts) EnableAuth(ctx context.Context) error {
	_, err := a.auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
	if errors.Is(err, rpctypes.ErrRootRoleNotExist) {
		if err = a.makeRoot(ctx); err == nil {
			_, err = a.auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
		}
	}
	return err
}

func (a v3Accounts) DisableAuth(ctx context.Context) error {
	_, err := a.auth.AuthDisable(ctx, &pb.AuthDisableRequest{})
	return err
}

func (a v3Accounts) AuthEnabled(ctx context.Context) (bool, error) {
	r, err := a.auth.AuthStatus(ctx, &pb.AuthStatusRequest{})
	return r.GetEnabled(), err
}
