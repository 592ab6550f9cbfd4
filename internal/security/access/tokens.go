package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/internal/security/auth"
	"pando/store"
)

// A root of the v2 API logs in to the v3 API with a random token. The cluster records its hash with
// a TTL, so every member knows it and no file has it.
const (
	tokenPrefix  = "v2." // a WebSocket subprotocol counts as a token only with a dot
	tokenRecords = records + "/tokens/"
	tokenLife    = 24 * time.Hour
	// tokenReuse is how long a member hands out the same token, which bounds the records.
	tokenReuse = time.Hour
)

// ErrToken says that a token is unknown, has expired, or belongs to an earlier password.
var ErrToken = errors.New("invalid token")

// tokenOwner is the value of a token's record.
type tokenOwner struct {
	User     string `json:"user"`
	Password string `json:"password"` // a digest of the salted hash
}

// tokens are those that this member has handed out last.
type tokens struct {
	mu     sync.Mutex
	byUser map[string]issued
}

type issued struct {
	token string
	at    time.Time
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// LoginRootV2 returns a token for the password of a root of the v2 API. The errors are those of
// package auth and of Options.Do.
func (g *Guard) LoginRootV2(ctx context.Context, c auth.Credentials) (string, error) {
	v := g.o.Member.View()
	if err := g.Allow(ctx, v, RootV2, c, auth.Want{}); err != nil {
		return "", err
	}
	g.tokens.mu.Lock()
	last := g.tokens.byUser[c.User]
	g.tokens.mu.Unlock()
	if time.Since(last.at) < tokenReuse && g.allowToken(v, last.token) == nil {
		return last.token, nil
	}
	user, err := g.o.V2.User(v, c.User)
	if err != nil {
		return "", err
	}
	start, err := g.o.StartTTL(ctx)
	if err != nil {
		return "", err
	}
	next := issued{tokenPrefix + rand.Text(), time.Now()}
	owner, _ := json.Marshal(tokenOwner{c.User, digest(user.Password)}) // strings can be encoded
	result, err := g.o.Log.Do(ctx, store.Command{
		Method: store.MethodPut, Path: tokenRecords + digest(next.token), Val: string(owner),
		Expiration: start.Add(tokenLife).UnixNano(),
	})
	if err == nil && result.Err != nil {
		err = result.Err
	}
	if err != nil {
		return "", err
	}
	g.tokens.mu.Lock()
	defer g.tokens.mu.Unlock()
	g.tokens.byUser[c.User] = next
	return next.token, nil
}

// IsTokenOfV2 reports whether a token has the form that LoginRootV2 gives it.
func IsTokenOfV2(token string) bool { return strings.HasPrefix(token, tokenPrefix) }

// AllowTokenOfRootV2 checks a token of LoginRootV2. The error is ErrToken or auth.ErrDenied.
func (g *Guard) AllowTokenOfRootV2(ctx context.Context, token string) error {
	if !IsTokenOfV2(token) {
		return ErrToken
	}
	err := g.allowToken(g.o.Member.View(), token)
	// Another member may have handed it out a moment ago.
	if errors.Is(err, ErrToken) && g.o.Member.ReadBarrier(ctx) == nil {
		return g.allowToken(g.o.Member.View(), token)
	}
	return err
}

// OwnerOfToken returns the root for whom a token of LoginRootV2 holds now, and "" for any other token.
func (g *Guard) OwnerOfToken(token string) string {
	if !IsTokenOfV2(token) {
		return ""
	}
	user, _ := g.checkToken(g.o.Member.View(), token)
	return user
}

func (g *Guard) allowToken(v *store.View, token string) error {
	_, err := g.checkToken(v, token)
	return err
}

func (g *Guard) checkToken(v *store.View, token string) (root string, err error) {
	var owner tokenOwner
	record, missing := v.Lookup(tokenRecords + digest(token))
	if missing != nil || json.Unmarshal([]byte(record.Value()), &owner) != nil {
		return "", ErrToken
	}
	switch user, err := g.o.V2.User(v, owner.User); {
	case err != nil || digest(user.Password) != owner.Password:
		return "", ErrToken
	case !slices.Contains(user.Roles, auth.RootName):
		return "", auth.ErrDenied
	}
	return owner.User, nil
}
