package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

const (
	usersPath  = "/v2/auth/users"
	rolesPath  = "/v2/auth/roles"
	enablePath = "/v2/auth/enable"
	selfPath   = "/v2/auth/self"
)

// Role is a set of rights. A pattern is a key, or the beginning of one with a * behind it.
type Role struct {
	Role        string      `json:"role"`
	Permissions Permissions `json:"permissions"`
}

// Permissions are those on keys.
type Permissions struct {
	KV Grants `json:"kv"`
}

// Grants are the patterns that a role may read and write.
type Grants struct {
	Read  []string `json:"read"`
	Write []string `json:"write"`
}

// User is somebody with a password and roles.
type User struct {
	Name  string
	Roles []string // their names
}

// UnmarshalJSON reads roles in full, as etcd 2.3 sends them for one user, and as names.
func (u *User) UnmarshalJSON(text []byte) error {
	var wire struct {
		User  string            `json:"user"`
		Roles []json.RawMessage `json:"roles"`
	}
	if err := json.Unmarshal(text, &wire); err != nil {
		return err
	}
	*u = User{Name: wire.User}
	for _, raw := range wire.Roles {
		var name string
		if json.Unmarshal(raw, &name) != nil {
			var role Role
			if err := json.Unmarshal(raw, &role); err != nil {
				return err
			}
			name = role.Role
		}
		u.Roles = append(u.Roles, name)
	}
	return nil
}

// userChange is what a PUT of a user sends.
type userChange struct {
	User     string   `json:"user"`
	Password string   `json:"password,omitempty"`
	Grant    []string `json:"grant,omitempty"`
	Revoke   []string `json:"revoke,omitempty"`
}

// Self returns the caller's own name and roles, which are empty while authentication is off. Any user
// may ask. etcd and Pando before 1.8.0 respond with 404.
func (c *Client) Self(ctx context.Context) (User, error) {
	return getDocument[User](ctx, c, selfPath)
}

// Users lists the names.
func (c *Client) Users(ctx context.Context) ([]string, error) {
	list, err := getDocument[struct{ Users []User }](ctx, c, usersPath)
	names := make([]string, 0, len(list.Users))
	for _, u := range list.Users {
		names = append(names, u.Name)
	}
	return names, err
}

// User is one of them. roles=names asks Pando for the names alone: a user with a role that is gone can be
// shown, too. etcd ignores it.
func (c *Client) User(ctx context.Context, name string) (User, error) {
	return getDocument[User](ctx, c, usersPath+"/"+url.PathEscape(name)+"?roles=names")
}

// AddUser makes a user. Where there is one of that name it has the new password afterwards.
func (c *Client) AddUser(ctx context.Context, name, password string) error {
	return c.changeUser(ctx, userChange{User: name, Password: password})
}

// SetPassword gives a user another password.
func (c *Client) SetPassword(ctx context.Context, name, password string) error {
	return c.changeUser(ctx, userChange{User: name, Password: password})
}

// GrantUser gives a user roles.
func (c *Client) GrantUser(ctx context.Context, name string, roles []string) error {
	return c.changeUser(ctx, userChange{User: name, Grant: roles})
}

// RevokeUser takes roles away.
func (c *Client) RevokeUser(ctx context.Context, name string, roles []string) error {
	return c.changeUser(ctx, userChange{User: name, Revoke: roles})
}

func (c *Client) changeUser(ctx context.Context, change userChange) error {
	return c.document(ctx, http.MethodPut, usersPath+"/"+url.PathEscape(change.User), change, nil)
}

// RemoveUser removes a user.
func (c *Client) RemoveUser(ctx context.Context, name string) error {
	return c.document(ctx, http.MethodDelete, usersPath+"/"+url.PathEscape(name), nil, nil)
}

// Roles lists the names.
func (c *Client) Roles(ctx context.Context) ([]string, error) {
	list, err := getDocument[struct{ Roles []Role }](ctx, c, rolesPath)
	names := make([]string, 0, len(list.Roles))
	for _, r := range list.Roles {
		names = append(names, r.Role)
	}
	return names, err
}

// Role is one of them.
func (c *Client) Role(ctx context.Context, name string) (Role, error) {
	return getDocument[Role](ctx, c, rolesPath+"/"+url.PathEscape(name))
}

// roleChange is what a PUT of a role sends.
type roleChange struct {
	Role
	Grant  *Permissions `json:"grant,omitempty"`
	Revoke *Permissions `json:"revoke,omitempty"`
}

// AddRole makes a role that may do nothing yet.
func (c *Client) AddRole(ctx context.Context, name string) error {
	return c.changeRole(ctx, roleChange{Role: Role{Role: name}})
}

// GrantRole lets a role read and write more.
func (c *Client) GrantRole(ctx context.Context, name string, more Grants) error {
	return c.changeRole(ctx, roleChange{Role: Role{Role: name}, Grant: &Permissions{more}})
}

// RevokeRole takes rights away.
func (c *Client) RevokeRole(ctx context.Context, name string, less Grants) error {
	return c.changeRole(ctx, roleChange{Role: Role{Role: name}, Revoke: &Permissions{less}})
}

func (c *Client) changeRole(ctx context.Context, change roleChange) error {
	return c.document(ctx, http.MethodPut, rolesPath+"/"+url.PathEscape(change.Role.Role), change, nil)
}

// RemoveRole removes a role.
func (c *Client) RemoveRole(ctx context.Context, name string) error {
	return c.document(ctx, http.MethodDelete, rolesPath+"/"+url.PathEscape(name), nil, nil)
}

// EnableAuth switches authentication on, DisableAuth off.
func (c *Client) EnableAuth(ctx context.Context) error {
	return c.document(ctx, http.MethodPut, enablePath, nil, nil)
}

// DisableAuth is the opposite of EnableAuth.
func (c *Client) DisableAuth(ctx context.Context) error {
	return c.document(ctx, http.MethodDelete, enablePath, nil, nil)
}

// AuthEnabled reports whether authentication is on. It needs no password.
func (c *Client) AuthEnabled(ctx context.Context) (bool, error) {
	status, err := getDocument[struct{ Enabled bool }](ctx, c, enablePath)
	return status.Enabled, err
}

// V3HasPasswords reports whether a member says that authentication is on in the v3 API. It asks at
// one of etcd's routes, and needs no password. etcd and releases before 1.14.0 never say so.
func (c *Client) V3HasPasswords(ctx context.Context) (bool, error) {
	resp, err := c.do(ctx, request{method: http.MethodGet, path: enablePath})
	if err != nil {
		return false, err
	}
	return resp.Header.Get("X-Pando-V3-Passwords") != "", resp.decode(nil)
}
