package access

import (
	"context"

	"pando/auth"
	"pando/store"
)

// memories remember the checked passwords of v3's users. They hold for one state of the users of
// both APIs, and have at most two elements for each user.
type memories struct {
	v2     *store.Node
	v3     uint64
	byUser map[memoryKey]*auth.Memory
}

// memoryKey names a user. All unknown users share the zero memoryKey.
type memoryKey struct {
	name string
	orV2 bool
}

// ChecksPasswords reports whether CheckPasswordV3 may be called.
func (g *Guard) ChecksPasswords() bool { return g.o.V2 != nil }

// CheckPasswordV3 checks the password of a user of the v3 API. The errors are those of package auth.
func (g *Guard) CheckPasswordV3(ctx context.Context, c auth.Credentials) error {
	return g.checkPasswordV3(ctx, g.o.Member.View(), c, false)
}

// checkPasswordV3 with orV2 also accepts the password of v2's root of the same name.
func (g *Guard) checkPasswordV3(ctx context.Context, v *store.View, c auth.Credentials, orV2 bool) error {
	revision := g.o.V3.Revision() // first, so that no result is remembered under a later revision
	known := g.o.V3.Exists(c.User)
	var key memoryKey
	if known {
		key = memoryKey{c.User, orV2}
	}
	return g.o.V2.Check(ctx, c, g.memoryOf(key, v.AuthRecords(), revision), func(password string) bool {
		right := g.o.V3.HasPassword(c.User, password) || (orV2 && g.o.V2.IsRootPassword(v, c.User, password))
		if !g.passwordsV3() { // every password fails now, and switching passwords on keeps the revision
			g.forgetPasswords()
		}
		return right && known
	})
}

func (g *Guard) memoryOf(key memoryKey, v2 *store.Node, v3 uint64) *auth.Memory {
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
