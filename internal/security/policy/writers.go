package policy

import (
	"context"
	"errors"
	"net/http"

	"go.etcd.io/etcd/api/v3/authpb"

	"pando/internal/security/auth"
)

func (s *Service) write(ctx context.Context, step step, from string) error {
	if step.api == V2 {
		return writeV2(ctx, s.o.V2, step, from)
	}
	return writeV3(ctx, s.o.ChangesV3, step)
}

// writeV2 makes a step in one log entry.
func writeV2(ctx context.Context, v2 *auth.Service, s step, from string) (err error) {
	name := Unspell(s.name)
	// The lists are never nil, because etcd's clients expect a list and not null.
	patterns := &auth.Permissions{KV: auth.Patterns{Read: convert[string](s.grants.Read), Write: convert[string](s.grants.Write)}}
	switch s.action {
	case removeUser:
		err = unlessMissing(v2.DeleteUser(ctx, from, name))
	case takeRoles:
		_, _, err = v2.PutUser(ctx, from, auth.User{User: name, Revoke: unspellAll(s.roles)})
	case revoke:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Revoke: patterns})
	case removeRole:
		err = unlessMissing(v2.DeleteRole(ctx, from, name))
	case addRole:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Permissions: *patterns})
	case grant:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Grant: patterns})
	case addUser:
		err = v2.AddCertifiedUser(ctx, from, name)
	case giveRoles:
		_, _, err = v2.PutUser(ctx, from, auth.User{User: name, Grant: unspellAll(s.roles)})
	}
	return err
}

func unlessMissing(err error) error {
	if refusal, ok := errors.AsType[*auth.Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil
	}
	return err
}

func unspellAll(names []string) []string {
	raw := make([]string, len(names))
	for i, name := range names {
		raw[i] = Unspell(name)
	}
	return raw
}

// writeV3 makes a step in one log entry for each role or range.
func writeV3(ctx context.Context, v3 ChangesV3, s step) error {
	name := Unspell(s.name)
	switch s.action {
	case removeUser:
		return v3.RemoveUser(ctx, name)
	case removeRole:
		return v3.RemoveRole(ctx, name)
	case addRole:
		return v3.AddRole(ctx, name)
	case addUser:
		return v3.AddUser(ctx, name)
	case revoke, grant:
		return writeRanges(ctx, v3, s)
	}
	change := v3.GrantRole
	if s.action == takeRoles {
		change = v3.RevokeRole
	}
	for _, role := range s.roles {
		if err := change(ctx, name, Unspell(role)); err != nil {
			return err
		}
	}
	return nil
}

// writeRanges changes a role's rights. v3 revokes both rights to a range at once, so a right that the
// role keeps is granted again.
func writeRanges(ctx context.Context, v3 ChangesV3, s step) error {
	role := Unspell(s.name)
	for _, pattern := range sortedSet(s.grants.Read, s.grants.Write) {
		keys := pattern.keys()
		p := &authpb.Permission{Key: []byte(keys.key), RangeEnd: []byte(keys.end)}
		if s.action == revoke {
			if err := v3.RevokePermission(ctx, role, p); err != nil {
				return err
			}
		}
		switch reads, writes := contains(s.after.Read, pattern), contains(s.after.Write, pattern); {
		case reads && writes:
			p.PermType = authpb.Permission_READWRITE
		case reads:
			p.PermType = authpb.Permission_READ
		case writes:
			p.PermType = authpb.Permission_WRITE
		default:
			continue
		}
		if err := v3.GrantPermission(ctx, role, p); err != nil {
			return err
		}
	}
	return nil
}
