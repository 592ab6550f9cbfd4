package gate

import (
	"context"
	"errors"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/httpapi/internal/wire"
	"pando/internal/member/refusals"
	"pando/internal/monitoring/audit"
	"pando/internal/network/httpconn"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/internal/security/traffic"
	"pando/store"
)

// Server is the part of httpapi.Server that the checks use.
type Server interface {
	// View is the state as last published.
	View() *store.View
	// WaitReady returns when View may be shown at all: not before the log has been replayed.
	WaitReady(ctx context.Context) error
	// ReadBarrier returns when View shows every write that was acknowledged before the call.
	ReadBarrier(ctx context.Context) error
	// Leader is the member that leads, 0 while none is known.
	Leader() uint64
	// CutOff reports whether writes wait at the member, because it has no leader that hears a quorum.
	CutOff() bool
	// SendsElsewhere reports whether a client that this member refuses should try another member.
	SendsElsewhere() bool
}

// Gate checks the requests of one client port. Any goroutine may use it.
type Gate struct {
	Server  Server
	Guard   *access.Guard
	Budget  *budget.Budget
	Logger  *zap.Logger
	Clients *traffic.Table // may be nil
	Audit   *audit.Log     // may be nil

	refusals refusals.Log
}

// Served returns the check that hides a route while its API is off.
func (g *Gate) Served(route access.Route) wire.Check {
	return func(w http.ResponseWriter, r *http.Request) bool {
		served := g.Guard.Serves(g.Server.View(), route.Served)
		if !served {
			g.NotServed(w, r)
		}
		return served
	}
}

// Admit returns the middleware that checks a client's rights to a route, and then waits for the
// request's turn. fail sends the error if that wait fails.
func (g *Gate) Admit(route access.Route, fail FailFunc) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			admitted, user, err := g.checkRights(w, r, route)
			if err != nil {
				g.RecordRefusal(r, g.Count(r, ""), nil, err)
				g.FailMessage(w, r, err)
				return
			}
			if err := g.inTurn(w, admitted, route, user, next); err != nil {
				fail(w, admitted, err)
			}
		})
	}
}

// checkRights returns the request to serve. A change gets a context that checks the rights again if
// the rules change before the request reaches the log.
func (g *Gate) checkRights(w http.ResponseWriter, r *http.Request, route access.Route) (_ *http.Request, user string, _ error) {
	at, user, err := g.authorizeRoute(w, r, route)
	if err == nil && route.Change.Class == access.Users && !wire.IsRead(r) {
		g.catchUpWithRecords(r)
		at, user, err = g.authorizeRoute(w, r, route) // by what is known now
	}
	if err != nil || at == 0 || wire.IsRead(r) {
		return r, user, err
	}
	ctx := traffic.WithClient(r.Context(), g.Count(r, user))
	by := access.Admission{At: at, Decide: func() error {
		_, _, err := g.authorizeRoute(w, r, route)
		return err
	}}
	return r.WithContext(&access.Context{Context: ctx, Admission: by}), user, nil
}

// recordsPatience is how long a change of users or roles waits for the member to catch up.
const recordsPatience = 2 * time.Second

// catchUpWithRecords lets a change of users or roles see those that another member has acknowledged.
// Without a quorum it is judged by what this member knows, as in etcd 2.3.
func (g *Gate) catchUpWithRecords(r *http.Request) {
	if g.Server.Leader() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(wire.DetachedContext(r), recordsPatience)
	defer cancel()
	_ = g.Server.ReadBarrier(ctx)
}

func ruleOf(route access.Route, r *http.Request) access.Rule {
	if wire.IsRead(r) {
		return route.Read
	}
	return route.Change
}

// AuthorizeOperator checks that a client may manage the server. A handler calls it if the rules may
// have changed since Admit.
func (g *Gate) AuthorizeOperator(w http.ResponseWriter, r *http.Request) error {
	rule := access.Rule{Class: access.Server}
	_, _, err := g.authorizeRoute(w, r, access.Route{Read: rule, Change: rule})
	return err
}

// authorizeRoute returns the log index of the state that has admitted a request, 0 if none was
// asked, and the user whose password it has checked. It leaves the class Keys to the handler, which
// knows the key.
func (g *Gate) authorizeRoute(w http.ResponseWriter, r *http.Request, route access.Route) (at uint64, user string, err error) {
	class := ruleOf(route, r).Class
	if class == access.Public || class == access.Keys {
		return 0, "", nil
	}
	if err := g.AwaitState(w, r); err != nil {
		return 0, "", err
	}
	v, err := g.Authorize(route.Served, func(v *store.View, now access.State) error {
		need, who := now.Need(access.V2, class), CredentialsOf(r)
		user = ""
		if need != access.Anybody {
			user = who.User
		}
		return g.Guard.Allow(wire.DetachedContext(r), v, need, who, auth.Want{})
	})
	if err != nil {
		return 0, "", err
	}
	return v.RaftIndex, user, nil
}

// Authorize returns the View by which allow has accepted a request. If users or roles change while
// a password is being checked, it decides again.
func (g *Gate) Authorize(served access.Served, allow func(*store.View, access.State) error) (*store.View, error) {
	for v := g.Server.View(); g.Guard.Serves(v, served); {
		if err := allow(v, g.Guard.At(v)); err != nil {
			return nil, err
		}
		now := g.Server.View()
		if now.AuthRecords() == v.AuthRecords() {
			return v, nil
		}
		v = now
	}
	return nil, ErrNotServed
}

// ErrMustWait declines a request whose handler may not wait. It comes again on a goroutine.
var ErrMustWait = errors.New("the request has to wait")

// MayWait reports whether the handler of a response may wait for something.
func MayWait(w http.ResponseWriter) bool {
	held, ok := w.(httpconn.HoldingWriter)
	return !ok || held.MayWait()
}

// AwaitState waits until the member knows whether there are passwords.
func (g *Gate) AwaitState(w http.ResponseWriter, r *http.Request) error {
	ctx := wire.DetachedContext(r)
	if wire.IsRead(r) || g.Guard.CaughtUp() {
		return g.Server.WaitReady(ctx)
	}
	if !MayWait(w) {
		return ErrMustWait
	}
	began := time.Now()
	if err := g.Server.WaitReady(ctx); err != nil {
		return err
	}
	if err := g.Guard.CatchUp(ctx); err != nil {
		return err
	}
	return DropIfAbandoned(w, r, began)
}
