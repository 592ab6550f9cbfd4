package enroll

import (
	"context"
	"slices"
	"strings"

	"pando/internal/security/auth"
	"pando/store"
)

// UsersV3 changes the users and roles of the v3 API in the member's own name. A change that has
// been made already is no error.
type UsersV3 interface {
	HasUser(name string) bool
	// AddUser makes a user whose password nobody knows.
	AddUser(ctx context.Context, name string) error
	// GrantRole makes the user and the role where they are missing.
	GrantRole(ctx context.Context, user, role string) error
	// SetRights gives a role the keys with these prefixes, and no others.
	SetRights(ctx context.Context, role string, writable, readOnly []string) error
	// Rights returns the keys that a role may read and write. A prefix ends with a star.
	Rights(role string) (read, write []string)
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

// grant gives a holder a user in both APIs. That user gets the holder's role if it is new, or if the
// prefixes are. So a renewal keeps the operator's changes.
func (s *Service) grant(ctx context.Context, h Holder, newPrefixes bool) error {
	name, role := h.Name, roleOf(h.Name)
	if name == auth.RootName || (!newPrefixes && s.hasUser(name)) {
		return s.completeUser(ctx, name)
	}
	if err := s.o.V3.GrantRole(ctx, name, role); err != nil {
		return err
	}
	if err := s.o.V3.SetRights(ctx, role, h.writable(), h.AllowRead); err != nil {
		return err
	}
	if err := s.setRoleV2(ctx, role, h.rights().V2); err != nil {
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

// completeUser creates a user without roles in the API that lacks it.
func (s *Service) completeUser(ctx context.Context, name string) error {
	if err := s.o.V3.AddUser(ctx, name); err != nil {
		return err
	}
	if _, missing := s.o.V2.User(s.o.Member.View(), name); missing == nil {
		return nil
	}
	return s.o.V2.AddCertifiedUser(ctx, itself, name)
}

// writable returns the prefixes that the holder may write, with the prefixes of their locks.
func (h Holder) writable() []string {
	const locks = "/_locks/"
	all := slices.Clone(h.Allow)
	for _, prefix := range h.Allow {
		if own := locks + strings.TrimPrefix(prefix, "/"); !strings.HasPrefix(own, prefix) {
			all = append(all, own)
		}
	}
	return without(all, nil)
}

// Rights are the keys that a role reaches in each API.
type Rights struct {
	V2 auth.Patterns `json:"v2"`
	V3 auth.Patterns `json:"v3"`
}

// rights returns the rights that the holder's prefixes stand for.
func (h Holder) rights() Rights {
	readable := slices.Concat(h.writable(), h.AllowRead)
	return Rights{
		V2: auth.Patterns{Read: patternsOf(readable), Write: patternsOf(h.writable())},
		V3: auth.Patterns{Read: Starred(readable), Write: Starred(h.writable())},
	}
}

// editedRights returns the rights of a holder's role, or nil if they match the holder's prefixes.
func (s *Service) editedRights(v *store.View, h Holder) *Rights {
	var has Rights
	if role, missing := s.o.V2.Role(v, roleOf(h.Name)); missing == nil {
		has.V2 = role.Permissions.KV
	}
	has.V3.Read, has.V3.Write = s.o.V3.Rights(roleOf(h.Name))
	issued := h.rights()
	if samePatterns(has.V2, issued.V2) && samePatterns(has.V3, issued.V3) {
		return nil
	}
	return &has
}

func samePatterns(a, b auth.Patterns) bool { return beyond(a, b).Empty() && beyond(b, a).Empty() }

// beyond returns the patterns of a that b lacks.
func beyond(a, b auth.Patterns) *auth.Permissions {
	return &auth.Permissions{KV: auth.Patterns{Read: without(a.Read, b.Read), Write: without(a.Write, b.Write)}}
}

// Starred appends a star to each prefix.
func Starred(prefixes []string) (patterns []string) {
	for _, prefix := range prefixes {
		patterns = append(patterns, prefix+"*")
	}
	return patterns
}

// patternsOf says in v2's terms what prefixes allow. All keys of v2 begin with a slash, and the name
// of a directory does not end with one.
func patternsOf(prefixes []string) []string {
	patterns := []string{} // clients expect a list, not null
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
func (s *Service) setRoleV2(ctx context.Context, name string, patterns auth.Patterns) error {
	change := auth.Role{Role: name}
	if old, missing := s.o.V2.Role(s.o.Member.View(), name); missing != nil {
		change.Permissions.KV = patterns
	} else {
		has := old.Permissions.KV
		change.Grant, change.Revoke = beyond(patterns, has), beyond(has, patterns)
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
		return s.removeUser(ctx, name)
	}
	if user, _ := s.o.V2.User(v, name); slices.Contains(user.Roles, role) {
		_, _, err := s.o.V2.PutUser(ctx, itself, auth.User{User: name, Revoke: []string{role}})
		return err
	}
	return nil
}

// removeUser deletes a user in each API that has it.
func (s *Service) removeUser(ctx context.Context, name string) error {
	if s.o.V3.HasUser(name) {
		if err := s.o.V3.RemoveUser(ctx, name); err != nil {
			return err
		}
	}
	if _, missing := s.o.V2.User(s.o.Member.View(), name); missing != nil {
		return nil
	}
	return s.o.V2.DeleteOnlyUser(ctx, itself, name)
}
