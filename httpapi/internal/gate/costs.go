package gate

import (
	"errors"
	"net/http"

	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/budget"
)

// Enter waits for a place of a cost. user is the name that the client has proved, if any.
func (g *Gate) Enter(r *http.Request, cost access.Cost, user string) (leave func(), err error) {
	leave, err = g.Guard.Enter(r.Context(), cost, func() budget.QueueClient {
		who := CredentialsOf(r)
		refusal := g.Guard.AllowRoot(r.Context(), who)
		if user == "" && g.Guard.WasGuess(who.User, refusal) { // the wait tells whether it was right
			g.RecordRefusal(r, g.Count(r, ""), nil, refusal)
		}
		return budget.QueueClient{Address: who.From, User: user, Root: refusal == nil}
	})
	if !errors.Is(err, budget.ErrBusy) {
		return leave, err
	}
	cause := wire.CauseTooMany
	if cost == access.Moment || cost == access.Replay {
		cause += " for the past"
	}
	return nil, &wire.Failure{Status: http.StatusServiceUnavailable, Cause: cause}
}

// inTurn calls next once the request has a place. It leaves the class Keys to the handler, which first
// checks the rights to the key. After an error, nothing has been answered yet.
func (g *Gate) inTurn(w http.ResponseWriter, r *http.Request, route access.Route, user string, next http.Handler) error {
	rule := ruleOf(route, r)
	if rule.Cost.Free() || rule.Class == access.Keys {
		next.ServeHTTP(w, r)
		return nil
	}
	leave, err := g.Enter(r, rule.Cost, user)
	if err != nil {
		return err
	}
	defer leave()
	if _, _, err := g.authorizeRoute(w, r, route); err != nil { // the rules may have changed during the wait
		return err
	}
	if rule.Cost.Streams() {
		next.ServeHTTP(g.whilePlaced(w, r, rule.Cost), r)
	} else {
		next.ServeHTTP(LeaveOnWrite(w, leave), r)
	}
	return nil
}

// placedWriter is the response of a request that keeps its place while it writes.
type placedWriter struct {
	*pinnedWriter
	writing func() (done func())
}

// whilePlaced returns a writer that fails if its client has stalled, and another request needs the place.
func (g *Gate) whilePlaced(w http.ResponseWriter, r *http.Request, cost access.Cost) placedWriter {
	pinned, account := &pinnedWriter{ResponseWriter: w}, g.Budget.Account(r.Context())
	abort := func() { account.CutOrAbort(budget.WhyAborted, r.RemoteAddr, pinned.abort) }
	return placedWriter{pinned, func() func() { return g.Guard.Writing(cost, abort) }}
}

// Write implements http.ResponseWriter.
func (w placedWriter) Write(p []byte) (int, error) {
	done := w.writing()
	defer done()
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController through.
func (w placedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// LeaveOnWrite returns a writer that gives up a place when the response begins. It calls leave
// before each write.
func LeaveOnWrite(w http.ResponseWriter, leave func()) http.ResponseWriter {
	return leavingWriter{w, leave}
}

type leavingWriter struct {
	http.ResponseWriter
	leave func()
}

// Write implements http.ResponseWriter.
func (w leavingWriter) Write(p []byte) (int, error) {
	w.leave()
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController through.
func (w leavingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
