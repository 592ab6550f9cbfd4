package keysapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"pando/auth"
	"pando/eventhistory"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/guard/access"
	"pando/store"
)

// errOnlyHiddenDenied refuses a read that would be allowed without hidden=true.
var errOnlyHiddenDenied = fmt.Errorf("%w", auth.ErrDenied)

// authorizeKey checks that a client may do what it asks for on the keys API. It returns the View by
// which that was decided, and a read has to be answered from that View: in a newer one the client
// may have lost its rights. user is the one whose password was right, if one was checked.
func (h *Handler) authorizeKey(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, mayWait bool) (v *store.View, user string, err error) {
	v, err = h.gate.Authorize(access.WithV2, func(v *store.View, now access.State) error {
		user = ""
		if !now.Any() {
			return nil
		}
		asked := claimOf(gate.CredentialsOn(w, r), r, c, a)
		asked.who.NoWait = !mayWait
		err := asked.check(wire.DetachedContext(r), h.gate.Guard, v, now)
		if a != nil && a.hidden && errors.Is(err, auth.ErrDenied) {
			asked.forRoot, asked.who.NoWait = false, true // a wrong password is not checked twice
			if asked.check(wire.DetachedContext(r), h.gate.Guard, v, now) == nil {
				return errOnlyHiddenDenied
			}
		}
		if err == nil && (now.V2 || len(asked.targets) == 0 && now.ClassOfPath(wire.ClientKey(asked.path), asked.subtree) == access.Shared) {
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

func claimOf(who auth.Credentials, r *http.Request, c *store.Command, a *additions) claim {
	key, _ := wire.KeyAsSent(r.URL.Path)
	return claim{
		who:  who,
		want: auth.Want{Key: key, Write: !wire.IsRead(r), Recursive: c.Recursive},
		path: c.Path, targets: a.targets(),
		// A PUT can give a directory a TTL, which removes all that is below it.
		subtree: c.Recursive || r.Method == http.MethodPut || r.Method == http.MethodDelete,
		// What is mapped below selfPrefix can be read without a password.
		forRoot: !wire.IsRead(r) && withinPath(c.Path, selfPrefix) || a != nil && a.hidden,
	}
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

// permitFor keeps nothing of the request's own memory.
func permitFor(r *http.Request, c *store.Command, a *additions, admitted *store.View) *permit {
	p := &permit{claimOf(gate.CredentialsOf(r), r, c, a), admitted.RaftIndex}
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
