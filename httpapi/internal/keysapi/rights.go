package keysapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"pando/eventhistory"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
)

// errOnlyHiddenDenied refuses a read that would be allowed without hidden=true.
var errOnlyHiddenDenied = fmt.Errorf("%w", auth.ErrDenied)

// passwordCheck says which passwords authorize accepts.
type passwordCheck bool

const (
	rememberedPassword passwordCheck = false // never waits, and returns auth.ErrUnverified for other passwords
	anyPassword        passwordCheck = true  // may wait for bcrypt
)

// authorize checks that the client may do what it asks for. It returns the View by which that was
// decided, and a read has to be answered from that View: in a newer View the client may have lost its
// rights. user is the name whose password was right, if a password was checked.
func (q *request) authorize(passwords passwordCheck) (v *store.View, user string, err error) {
	v, err = q.gate.Authorize(access.WithV2, func(v *store.View, now access.State) error {
		user = ""
		if !now.Any() {
			return nil
		}
		ctx, asked := wire.DetachedContext(q.r), q.claim(gate.CredentialsOn(q.w, q.r))
		asked.who.NoWait = passwords == rememberedPassword
		err := asked.check(ctx, q.gate.Guard, v, now)
		if q.added.hidden && errors.Is(err, auth.ErrDenied) {
			asked.forRoot, asked.who.NoWait = false, true // a wrong password is not checked twice
			if asked.check(ctx, q.gate.Guard, v, now) == nil {
				return errOnlyHiddenDenied
			}
		}
		if err == nil && asked.provesUser(now) {
			user = asked.who.User
		}
		return err
	})
	return v, user, err
}

// claim is all of a request on the keys API that counts for its rights.
type claim struct {
	who     auth.Credentials
	want    auth.Want // with the path as the client sent it, which is what roles match
	path    string    // in the tree
	subtree bool      // it reads, or may remove, what is below the path
	forRoot bool      // while v2 has passwords
	targets []eventhistory.Target
}

// claim returns what a client needs the right to, for this request.
func (q *request) claim(who auth.Credentials) claim {
	key, _ := wire.KeyAsSent(q.r.URL.Path)
	c := claimOf(who, key, &q.cmd, q.kind == kindWrite)
	c.targets = q.narrowedTo()
	c.forRoot = c.forRoot || q.added.hidden
	return c
}

// claimOf returns the claim of a command without additions.
func claimOf(who auth.Credentials, keyAsSent string, c *store.Command, writes bool) claim {
	return claim{
		who:  who,
		want: auth.Want{Key: keyAsSent, Write: writes, Recursive: c.Recursive},
		path: c.Path,
		// A PUT can give a directory a TTL, which removes all that is below it.
		subtree: c.Recursive || c.Method == http.MethodPut || c.Method == http.MethodDelete,
		// What is mapped below selfPrefix can be read without a password.
		forRoot: writes && withinPath(c.Path, selfPrefix),
	}
}

// provesUser reports whether a successful check has verified the client's password.
func (c *claim) provesUser(now access.State) bool {
	if now.V2 {
		return true
	}
	return len(c.targets) == 0 && now.ClassOfPath(wire.ClientKey(c.path), c.subtree) == access.Shared
}

func (c *claim) check(ctx context.Context, guard *access.Guard, v *store.View, now access.State) error {
	if now.V2 && c.forRoot {
		return guard.Allow(ctx, v, access.RootV2, c.who, auth.Want{})
	}
	if len(c.targets) == 0 {
		return guard.Allow(ctx, v, now.Need(access.V2, now.ClassOfPath(wire.ClientKey(c.path), c.subtree)), c.who, c.want)
	}
	for _, t := range c.targets {
		want := auth.Want{Key: wire.ClientKey(t.Path), Recursive: t.Recursive}
		if t.Recursive {
			want.Key = strings.TrimSuffix(want.Key, "/") + "/"
		}
		if err := guard.Allow(ctx, v, now.Need(access.V2, now.ClassOfPath(want.Key, t.Recursive)), c.who, want); err != nil {
			return err
		}
	}
	return nil
}

// permit is the claim of a watch, which is checked again whenever the rules have changed.
type permit struct {
	claim
	at uint64 // the log index of the state that admitted it last
}

// permit returns the permit of a watch or a wait. It keeps nothing of the request's own memory.
func (q *request) permit(admitted *store.View) *permit {
	p := &permit{q.claim(gate.CredentialsOf(q.r)), admitted.RaftIndex}
	p.want.Key = strings.Clone(p.want.Key)
	p.who.NoWait = true // a password that is not remembered ends the watch
	return p
}

// memory is how many bytes the client has made a permit take. p may be nil.
func (p *permit) memory() int {
	if p == nil {
		return 0
	}
	return len(p.want.Key) + len(p.who.User) + len(p.who.Password)
}

// renew returns nil if the watch may show what has been published so far. With who.NoWait it never waits.
func (p *permit) renew(h *Handler) error {
	if !h.gate.Guard.Outdated(p.at) {
		return nil
	}
	v, err := h.gate.Authorize(access.WithV2, func(v *store.View, now access.State) error {
		return p.check(context.Background(), h.gate.Guard, v, now)
	})
	if err == nil {
		p.at = v.RaftIndex
	}
	return err
}

// coversShares reports whether the client could watch its keys if they were all shared. It may wait,
// because that check can need v3's users.
func (p *permit) coversShares(h *Handler) bool {
	v, patient := h.server.View(), p.claim
	patient.who.NoWait = false
	now := h.gate.Guard.At(v)
	now.Shares = access.Shares{""} // the root
	return patient.check(context.Background(), h.gate.Guard, v, now) == nil
}
