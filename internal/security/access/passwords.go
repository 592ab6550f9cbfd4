package access

import (
	"context"
	"slices"

	"golang.org/x/crypto/bcrypt"

	"pando/internal/security/auth"
	"pando/store"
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

// memories remember checked passwords. They hold for one state of v3's users.
type memories struct {
	v3     uint64
	byUser map[memoryKey]*auth.Memory
}

// maxMemories bounds the memories, which keep the keys of v2's earlier users and passwords.
const maxMemories = 1 << 16

// memoryKey names a user and a kind of check. All unknown users share the empty name. The key has all of
// v2's records that the check depends on. So a change of another user needs no new check, which a
// series of changes could otherwise outrun for as long as it lasts.
type memoryKey struct {
	name   string
	kind   accepted
	hashV2 string
	rootV2 bool
}

// CheckPasswordV3 checks the password of a user of the v3 API. The errors are those of package auth.
func (g *Guard) CheckPasswordV3(ctx context.Context, c auth.Credentials) error {
	return g.checkPassword(ctx, g.o.Member.View(), c, v3Password)
}

func (g *Guard) checkPassword(ctx context.Context, v *store.View, c auth.Credentials, kind accepted) error {
	revision := g.o.V3.Revision() // first, so that no result is remembered under a later revision
	inV2, notInV2 := g.o.V2.User(v, c.User)
	known := g.o.V3.Exists(c.User) || notInV2 == nil
	key := memoryKey{kind: kind, hashV2: inV2.Password, rootV2: slices.Contains(inV2.Roles, auth.RootName)}
	if known {
		key.name = c.User
	}
	return g.o.V2.Check(ctx, c, g.memoryOf(key, revision), func(password string) bool {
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

func (g *Guard) memoryOf(key memoryKey, v3 uint64) *auth.Memory {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.memories.byUser == nil || g.memories.v3 != v3 || len(g.memories.byUser) > maxMemories {
		g.memories = memories{v3, map[memoryKey]*auth.Memory{}}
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
