package access

import (
	"context"

	"golang.org/x/crypto/bcrypt"

	"pando/internal/security/auth"
	"pando/store"
	"pando/tree"
)

// accepted says which of a user's passwords a check accepts. Where the roots of both APIs are admitted,
// the user's name decides between v2Password and eitherRootPassword. Both kinds run bcrypt twice for a
// wrong password, so the time of a refusal does not reveal who is a root of v3.
type accepted int

const (
	v3Password         accepted = iota
	v2Password                  // for a name that is no root of v3
	eitherRootPassword          // for a root of v3, whose namesake may be a root of v2
)

// memories remember checked passwords. They hold for one state of the users of both APIs, and have at
// most three elements for each name.
type memories struct {
	v2     *tree.Node
	v3     uint64
	byUser map[memoryKey]*auth.Memory
}

// memoryKey names a user and a kind of check. All unknown users share the empty name.
type memoryKey struct {
	name string
	kind accepted
}

// CheckPasswordV3 checks the password of a user of the v3 API. The errors are those of package auth.
func (g *Guard) CheckPasswordV3(ctx context.Context, c auth.Credentials) error {
	return g.checkPassword(ctx, g.o.Member.View(), c, v3Password)
}

func (g *Guard) checkPassword(ctx context.Context, v *store.View, c auth.Credentials, kind accepted) error {
	revision := g.o.V3.Revision() // first, so that no result is remembered under a later revision
	_, notInV2 := g.o.V2.User(v, c.User)
	known := g.o.V3.Exists(c.User) || notInV2 == nil
	key := memoryKey{kind: kind}
	if known {
		key.name = c.User
	}
	return g.o.V2.Check(ctx, c, g.memoryOf(key, v.AuthRecords(), revision), func(password string) bool {
		right := g.hasPassword(v, c.User, password, kind)
		if !g.passwordsV3() { // every password fails now, and switching passwords on keeps the revision
			g.forgetPasswords()
		}
		return right && known
	})
}

func (g *Guard) hasPassword(v *store.View, name, password string, kind accepted) bool {
	inV3 := g.o.V3.HasPassword(name, password) // v2Password ignores the result, but has to take as long
	switch kind {
	case v3Password:
		return inV3
	case eitherRootPassword:
		return inV3 || g.o.V2.IsRootPassword(v, name, password)
	}
	user, unknown := g.o.V2.User(v, name)
	if unknown != nil {
		return g.o.V2.IsRootPassword(v, name, password) // always false, but as slow as a real check
	}
	return bcrypt.CompareHashAndPassword([]byte(user.Password), []byte(password)) == nil
}

func (g *Guard) memoryOf(key memoryKey, v2 *tree.Node, v3 uint64) *auth.Memory {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.memories.byUser == nil || g.memories.v2 != v2 || g.memories.v3 != v3 {
		g.memories = memories{v2, v3, map[memoryKey]*auth.Memory{}}
	}
	if g.memories.byUser[key] == nil {
		g.memories.byUser[key] = new(auth.Memory)
	}
	return g.memories.byUser[key]
}

func (g *Guard) forgetPasswords() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.memories = memories{}
}
