package policy

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"pando/internal/security/access"
	"pando/internal/security/auth"
)

// Caller is the client that asks for an import.
type Caller struct {
	Login auth.Credentials
	// Certificate is the common name of the connection's certificate, also if the client sends a password.
	Certificate string
}

// admit refuses steps that the caller may not make, or that would lock the caller out. It returns
// a context in which each step is made only while the caller is still a root.
func (s *Service) admit(ctx context.Context, c *Caller, steps []step) (context.Context, error) {
	if c == nil {
		return ctx, nil
	}
	roots := &rootCheck{Service: s, login: c.Login, apis: apisOf(steps)}
	admission := access.Admission{Decide: func() error { return roots.decide(ctx) }}
	if err := s.o.Guard.Renew(&admission); err != nil {
		return nil, err
	}
	return &access.Context{Context: ctx, Admission: admission}, c.checkLockout(steps)
}

func (c *Caller) checkLockout(steps []step) error {
	names := []string{c.Login.User, c.Login.Certified, c.Certificate}
	for _, s := range steps {
		if s.name == "" || !slices.Contains(names, Unspell(s.name)) {
			continue
		}
		if s.action == removeUser {
			return refuse(http.StatusConflict, "pruning would remove %s, who makes this request. Add that user to the file", Word(s.name))
		}
		if s.action == takeRoles && contains(s.roles, auth.RootName) {
			return refuse(http.StatusConflict, "the file takes the role root in %s from %s, who makes this request. Let another root import it",
				s.api, Word(s.name))
		}
	}
	return nil
}

// rootCheck decides whether a client may change the users of some APIs. Each step of an import changes
// the rules, so the check runs for each step. It belongs to the goroutine of that import.
type rootCheck struct {
	*Service
	login  auth.Credentials
	apis   []API
	proven *loginState // in which the login was last found right
}

// loginState is all that decides whether a password is right. While it stays, bcrypt need not run again.
type loginState struct {
	passwords      access.Passwords
	hashV2, hashV3 string
}

func (c *rootCheck) decide(ctx context.Context) error {
	v := c.o.Member.View()
	now, who := c.o.Guard.At(v), c.login
	user, _ := c.o.V2.User(v, who.User) // a missing user has no hash
	state := loginState{now.Passwords, user.Password, c.o.RecordsV3.PasswordHash(who.User)}
	if !who.Anonymous && c.proven != nil && *c.proven == state {
		who, _ = auth.Assume(who.User)
	}
	for _, api := range c.apis {
		need := now.Need(access.V2, access.Users)
		if api == V3 {
			need = now.Need(access.V3, access.Users)
		}
		err := c.o.Guard.Allow(ctx, v, need, who, auth.Want{})
		if errors.Is(err, auth.ErrDenied) {
			return c.refusal(api, need)
		}
		if err != nil {
			return err
		}
	}
	c.proven = &state
	return nil
}

func (c *rootCheck) refusal(api API, need access.Need) error {
	root, advice := V3, ""
	if need == access.RootV2 {
		root = V2
	}
	if len(c.apis) > 1 {
		advice = ". The file changes both APIs, so one login has to be a root in both, with the same password"
	}
	return refuse(http.StatusForbidden, "the file changes %s, which needs the login of a root of %s%s", api, root, advice)
}
