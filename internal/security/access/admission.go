package access

import (
	"context"
	"errors"

	"pando/internal/security/traffic"
)

// ErrOutdated says that a write was not carried out, because the rules changed after it had been
// admitted. It has to be decided again.
var ErrOutdated = errors.New("etcdserver: users, roles or shares changed while the request was under way")

// Admission says by which rules a request may change something. The member that proposes for the request
// makes the proposal conditional on At, and calls Renew if the rules have changed since. The zero value
// has no condition, and is for what a member does by itself.
type Admission struct {
	// At is a log index that was applied before the request was last admitted.
	At uint64
	// Decide admits the request again. Its error is the one for the client. Without Decide, a
	// request that a change of the rules has overtaken gets ErrOutdated.
	Decide func() error
	// Client is for the history. If it is nil, the client is the one in the request's context.
	Client *traffic.Client
	// Proposed is set once the log has had the last word about the request.
	Proposed bool
}

// Context carries an Admission through calls that take only a context, such as gRPC's interceptors.
type Context struct {
	context.Context
	Admission
}

type admissionKey struct{}

// Value finds the Admission.
func (c *Context) Value(key any) any {
	if key == (admissionKey{}) {
		return &c.Admission
	}
	return c.Context.Value(key)
}

// AdmissionOf returns the Admission of a request, and nil for what a member does by itself.
func AdmissionOf(ctx context.Context) *Admission {
	a, _ := ctx.Value(admissionKey{}).(*Admission)
	return a
}

// Require returns a context whose request is admitted again only if check passes, too.
func Require(ctx context.Context, check func() error) context.Context {
	a := AdmissionOf(ctx)
	if a == nil {
		return ctx
	}
	decide := func() error {
		if err := a.Decide(); err != nil {
			return err
		}
		return check()
	}
	return &Context{ctx, Admission{At: a.At, Decide: decide, Client: a.Client}}
}

// Index is the log index of the state by which a decision that follows is made, or an earlier one.
func (g *Guard) Index() uint64 {
	if g.o.Member == nil {
		return 0
	}
	return g.o.Member.View().RaftIndex
}

// Outdated reports whether the rules may have changed since the state at an index. If it says no,
// nothing that the caller has seen so far was written under other rules.
func (g *Guard) Outdated(at uint64) bool { return g.o.Log != nil && at < g.o.Log.LastFence() }

// Renew decides about a request by the current state.
func (g *Guard) Renew(a *Admission) error { return a.Renew(g.Index()) }

// Renew decides about the request again. at is a log index that has been applied.
func (a *Admission) Renew(at uint64) error {
	if err := a.Decide(); err != nil {
		return err
	}
	a.At = at
	return nil
}
