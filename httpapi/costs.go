package httpapi

import (
	"errors"
	"net/http"

	"pando/internal/guard/access"
	"pando/internal/guard/turns"
	"pando/store"
)

// enter waits for a place of a cost. user is the name that the client has proved, if any.
func (h *handler) enter(r *http.Request, cost access.Cost, user string) (leave func(), err error) {
	leave, err = h.Guard.Enter(r.Context(), cost, func() turns.Client {
		who := credentialsOf(r)
		refusal := h.Guard.AllowRoot(r.Context(), who)
		if user == "" && h.Guard.WasGuess(who.User, refusal) { // the wait tells whether it was right
			h.recordRefusal(r, h.count(r, ""), nil, refusal)
		}
		return turns.Client{Address: who.From, User: user, Root: refusal == nil}
	})
	if !errors.Is(err, turns.ErrBusy) {
		return leave, err
	}
	cause := causeTooMany
	if cost == access.Moment || cost == access.Replay {
		cause += " for the past"
	}
	return nil, &Failure{Status: http.StatusServiceUnavailable, Cause: cause}
}

// inTurn calls f once the request has a place. It leaves the class Keys to the handler, which first
// checks the rights to the key.
func (h *handler) inTurn(w http.ResponseWriter, r *http.Request, route access.Route, user string, f http.HandlerFunc) {
	rule := ruleOf(route, r)
	if rule.Cost.Free() || rule.Class == access.Keys {
		f(w, r)
		return
	}
	leave, err := h.enter(r, rule.Cost, user)
	if err == nil {
		defer leave()
		_, _, err = h.authorizeRoute(w, r, route) // the rules may have changed during the wait
	}
	switch {
	case err != nil && IsPast(r.URL.Path):
		h.fail(w, r, err)
	case err != nil:
		h.failMessage(w, r, err)
	case rule.Cost.Streams():
		f(h.whilePlaced(w, r, rule.Cost), r)
	default:
		f(leavingWriter{w, leave}, r)
	}
}

// placedWriter is the response of a request that keeps its place while it writes.
type placedWriter struct {
	*pinnedWriter
	writing func() (done func())
}

// whilePlaced returns a writer that fails if its client has stalled, and another request needs the place.
func (h *handler) whilePlaced(w http.ResponseWriter, r *http.Request, cost access.Cost) placedWriter {
	pinned, account := &pinnedWriter{ResponseWriter: w}, h.Budget.Account(r.Context())
	abort := func() { account.CutOrAbort(turns.WhyAborted, r.RemoteAddr, pinned.abort) }
	return placedWriter{pinned, func() func() { return h.Guard.Writing(cost, abort) }}
}

// Write implements http.ResponseWriter.
func (w placedWriter) Write(p []byte) (int, error) {
	done := w.writing()
	defer done()
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController through.
func (w placedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// leavingWriter gives up a place when the answer begins.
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

// searches reports whether a read walks much of the tree without sending it. Other reads go at the
// pace of their clients, and end at the first write after those have left.
func searches(c *store.Command, a *additions, n *store.Node) bool {
	if a != nil && a.findValue != "" && memoryOf(n) > restAfterBytes {
		return true
	}
	silent := c.Method == http.MethodHead || a != nil && a.search.asked()
	return silent && (n.Len() > restAfter || c.Recursive && n.Below().Nodes > restAfter)
}
