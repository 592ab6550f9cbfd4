package access

import (
	"context"
	"errors"
	"slices"

	"pando/internal/security/auth"
	"pando/store"
)

// allowRootV3 admits a root of the v3 API, and with orV2 one of the v2 API too. Both are usually
// called root, so the two passwords are tried in one turn: neither counts as a guess at the other.
func (g *Guard) allowRootV3(ctx context.Context, v *store.View, c auth.Credentials, orV2 bool) error {
	name := c.User
	if c.Anonymous {
		name = c.Certified
	}
	if c.NoWait && (name != "" || !c.Anonymous) {
		return auth.ErrUnverified // reading v3's users may wait for its database
	}
	isRoot := name != "" && g.o.V3.IsRoot(name)
	switch {
	case !isRoot && orV2:
		return g.allowRootV2Only(ctx, v, c)
	case isRoot && c.Anonymous:
		return nil
	case c.Anonymous:
		return auth.ErrDenied
	}
	kind := v3Password
	if orV2 {
		kind = eitherRootPassword
	}
	err := g.checkPassword(ctx, v, c, kind)
	if err == nil && !(isRoot && g.o.V3.IsRoot(name)) { // the role may have gone during the check
		return auth.ErrDenied
	}
	return err
}

// allowRootV2Only admits a root of the v2 API. It takes as long to refuse a password as for a root of v3.
func (g *Guard) allowRootV2Only(ctx context.Context, v *store.View, c auth.Credentials) error {
	if c.Anonymous {
		return g.o.V2.AllowRoot(ctx, v, c)
	}
	if err := g.checkPassword(ctx, v, c, v2Password); err != nil {
		return err
	}
	user, _ := g.o.V2.User(v, c.User) // the user exists, because the password was right
	if !slices.Contains(user.Roles, auth.RootName) {
		return auth.ErrDenied
	}
	return nil
}

// IsRootV2 reports whether a name belongs to a root of the v2 API.
func (g *Guard) IsRootV2(name string) bool {
	user, err := g.o.V2.User(g.o.Member.View(), name)
	return err == nil && slices.Contains(user.Roles, auth.RootName)
}

// WasGuess reports whether a refusal was that of a wrong password for a name that can log in over
// HTTP: a user of the v2 API, or a root of v3.
func (g *Guard) WasGuess(name string, refusal error) bool {
	if !errors.Is(refusal, auth.ErrWrongPassword) {
		return false
	}
	_, unknown := g.o.V2.User(g.o.Member.View(), name)
	return unknown == nil || g.passwordsV3() && g.o.V3.IsRoot(name)
}
