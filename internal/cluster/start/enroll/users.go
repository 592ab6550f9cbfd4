package enroll

import (
	"context"
	"slices"
	"strings"

	"pando/auth"
)

// UsersV3 changes the users and roles of the v3 API in the member's own name. A change that has
// been made already is no error.
type UsersV3 interface {
	HasUser(name string) bool
	// GrantRole makes the user and the role where they are missing. Nobody knows a new user's password.
	GrantRole(ctx context.Context, user, role string) error
	// SetPrefixes lets a role read and write the keys with these prefixes, and no others.
	SetPrefixes(ctx context.Context, role string, prefixes []string) error
	RemoveRole(ctx context.Context, name string) error
	RemoveUser(ctx context.Context, name string) error
	// Enable switches authentication on.
	Enable(ctx context.Context) error
}

// itself stands in the log for the address of a client, where the member changes users.
const itself = "this member"

// roleOf is the role that has the rights of a holder.
func roleOf(name string) string { return "cert-" + name }

func (s *Service) hasUser(name string) bool {
	_, missing := s.o.V2.User(s.o.Member.View(), name)
	return missing == nil || s.o.V3.HasUser(name)
}

// grant gives a holder a user and a role in both APIs.
func (s *Service) grant(ctx context.Context, name string, prefixes []string) error {
	role := roleOf(name)
	if err := s.o.V3.GrantRole(ctx, name, role); err != nil {
		return err
	}
	if err := s.o.V3.SetPrefixes(ctx, role, prefixes); err != nil {
		return err
	}
	if err := s.setRoleV2(ctx, role, patternsOf(prefixes)); err != nil {
		return err
	}
	switch user, missing := s.o.V2.User(s.o.Member.View(), name); {
	case missing != nil:
		return s.o.V2.AddCertifiedUser(ctx, itself, name, role)
	case slices.Contains(user.Roles, role):
		return nil
	}
	_, _, err := s.o.V2.PutUser(ctx, itself, auth.User{User: name, Grant: []string{role}})
	return err
}

// patternsOf says in v2's terms what prefixes allow. All keys of v2 begin with a slash, and the name
// of a directory does not end with one.
func patternsOf(prefixes []string) []string {
	var patterns []string
	for _, p := range prefixes {
		p = "/" + strings.TrimPrefix(p, "/")
		patterns = append(patterns, p+"*")
		if dir, isDir := strings.CutSuffix(p, "/"); isDir && dir != "" && !strings.HasSuffix(dir, "*") {
			patterns = append(patterns, dir)
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// setRoleV2 lets a role read and write what the patterns match, and nothing else.
func (s *Service) setRoleV2(ctx context.Context, name string, patterns []string) error {
	change := auth.Role{Role: name}
	if old, missing := s.o.V2.Role(s.o.Member.View(), name); missing != nil {
		all := append([]string{}, patterns...) // clients expect a list, not null
		change.Permissions.KV = auth.Patterns{Read: all, Write: all}
	} else {
		has := old.Permissions.KV
		change.Grant = &auth.Permissions{KV: auth.Patterns{Read: without(patterns, has.Read), Write: without(patterns, has.Write)}}
		change.Revoke = &auth.Permissions{KV: auth.Patterns{Read: without(has.Read, patterns), Write: without(has.Write, patterns)}}
		if change.Grant.Empty() && change.Revoke.Empty() {
			return nil
		}
	}
	_, _, err := s.o.V2.PutRole(ctx, itself, change)
	return err
}

// without returns the distinct elements of all that are not in some.
func without(all, some []string) []string {
	rest := slices.DeleteFunc(slices.Sorted(slices.Values(all)), func(p string) bool { return slices.Contains(some, p) })
	return slices.Compact(rest)
}

// withdraw undoes grant. A user that was there before the first certificate stays.
func (s *Service) withdraw(ctx context.Context, name string, keepUser bool) error {
	role, v := roleOf(name), s.o.Member.View()
	if err := s.o.V3.RemoveRole(ctx, role); err != nil {
		return err
	}
	if _, missing := s.o.V2.Role(v, role); missing == nil {
		if err := s.o.V2.DeleteRole(ctx, itself, role); err != nil {
			return err
		}
	}
	if !keepUser {
		if err := s.o.V3.RemoveUser(ctx, name); err != nil {
			return err
		}
	}
	switch user, missing := s.o.V2.User(v, name); {
	case missing != nil:
	case !keepUser:
		return s.o.V2.DeleteUser(ctx, itself, name)
	case slices.Contains(user.Roles, role):
		_, _, err := s.o.V2.PutUser(ctx, itself, auth.User{User: name, Revoke: []string{role}})
		return err
	}
	return nil
}
