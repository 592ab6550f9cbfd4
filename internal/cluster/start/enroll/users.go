package enroll

import (
	"context"
	"slices"
	"strings"

	"pando/internal/security/auth"
	"pando/internal/security/policy"
)

// UsersV3 changes the users and roles of the v3 API in the member's own name. A change that has
// been made already is no error.
type UsersV3 interface {
	HasUser(name string) bool
	HasRole(name string) bool
	// GrantRole makes the user and the role where they are missing. Nobody knows a new user's password.
	GrantRole(ctx context.Context, user, role string) error
	RemoveUser(ctx context.Context, name string) error
	// Enable switches authentication on.
	Enable(ctx context.Context) error
}

// itself stands in the log for the address of a client, where the member changes users.
const itself = "this member"

func (s *Service) hasUser(name string) bool {
	_, missing := s.o.V2.User(s.o.Member.View(), name)
	return missing == nil || s.o.V3.HasUser(name)
}

// grant gives a holder a user in both APIs. That user gets the holder's role if it is new, or if the
// paths are. So a renewal keeps the operator's changes.
func (s *Service) grant(ctx context.Context, h Holder, newPaths bool) error {
	if h.Name == auth.RootName {
		return nil
	}
	f := policy.File{Users: map[string]policy.User{h.Name: {}}}
	if role := policy.CertificateRole(h.Name); newPaths || !s.hasUser(h.Name) {
		f.Roles = map[string]policy.Role{role: policy.RoleOf(policy.WithLocks(h.Allow), h.AllowRead)}
		f.Users[h.Name] = policy.User{Roles: []string{role}}
	}
	_, err := s.o.Policy.Import(ctx, f, policy.ImportOptions{KeepRoles: true, CreateUsers: true, From: itself})
	return err
}

// without returns the distinct elements of all that are not in some.
func without(all, some []string) []string {
	rest := slices.DeleteFunc(slices.Sorted(slices.Values(all)), func(p string) bool { return slices.Contains(some, p) })
	return slices.Compact(rest)
}

// withRights returns a holder as a response shows it.
func withRights(h Holder, rules *policy.Rules) Holder {
	h.Rights = rules.Summary(h.Name)
	role := rules.V3.Roles[policy.CertificateRole(h.Name)]
	h.Allow, h.AllowRead = withStars(h.Allow, role.Write), withStars(h.AllowRead, role.Read)
	return h
}

// withStars adds the star that the records of releases before 1.15.0 omit from a prefix such as /app*.
func withStars(paths []string, granted []policy.Pattern) []string {
	paths = slices.Clone(paths)
	for i, path := range paths {
		if !strings.HasSuffix(path, "/") && slices.Contains(granted, policy.Pattern(path+"*")) {
			paths[i] += "*"
		}
	}
	return paths
}

// withdraw undoes grant. A user that was there before the first certificate stays.
func (s *Service) withdraw(ctx context.Context, h Holder) error {
	options := policy.ImportOptions{RemoveRoles: []string{policy.CertificateRole(h.Name)}, From: itself}
	if _, err := s.o.Policy.Import(ctx, policy.File{}, options); err != nil || h.Adopted {
		return err
	}
	return s.removeUser(ctx, h.Name)
}

// removeUser deletes a user in each API that has it. An import would call Dismiss for that.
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
