package keysapi

import (
	"net/http"

	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/tree"
)

// kind says what a request does. It is decided once, when the request is parsed. The rights that the
// request needs (claim) and the work that it does (execute) both follow from the kind, so they cannot
// disagree.
type kind uint8

const (
	kindWrite      kind = iota // a PUT, POST or DELETE, which goes through the log
	kindRead                   // shows a key or a listing
	kindQuorumRead             // is kindRead after this member has caught up
	kindWatch                  // waits for events
	kindRawRead                // shows the bare value of a key
	kindRawWait                // is kindRawRead once the key differs from what the client knows
)

// request is one request for a key on /v2/keys, /v2/raw, /v2/past/keys or /v2/self.
//
// A request lives on its handler's stack, so that a GET need not allocate it. Anything that outlives the
// handler, or that a closure may keep, takes a copy. A View is never a field, because a watch would keep
// that View's tree in memory for as long as it waits.
type request struct {
	*Handler
	w     http.ResponseWriter
	r     *http.Request
	route string

	// Parsing sets these fields.
	form       parse.Form
	cmd        store.Command
	added      *additions // never nil
	kind       kind
	ttl        ttlStart
	omitValues bool // from the response to a write on /v2/raw

	conditional bool       // a header has added a condition to the write
	admittedAt  uint64     // the log index of the View that has admitted a write
	found       *tree.Node // the node of a read, if mustWait has looked it up

	progress
}

func (h *Handler) newRequest(w http.ResponseWriter, r *http.Request, route string) request {
	return request{
		Handler: h, w: w, r: r, route: route,
		form: parse.NewForm(h.Bodies, h.gate.Budget), added: noAdditions, progress: progress{started: h.Now()},
	}
}

func (q *request) isRaw() bool { return q.route == wire.RawRoute }

// parse reads the body and the parameters, and decides the request's kind.
func (q *request) parse(key string) error {
	rawValue, err := q.readBody()
	if err != nil {
		return err
	}
	now := q.started
	if parse.AwaitsBody(q.r) {
		now = q.Now() // a TTL begins when the whole request has arrived
		q.parsed = now.Sub(q.started)
	}
	q.ttl.at, q.ttl.agreed = q.Clock.At(now)
	var refused *store.Error
	q.cmd, refused = parse.Command(q.r.Method, key, q.r.URL.RawQuery, &q.form, q.ttl.at)
	if refused != nil {
		return refused
	}
	if q.isRaw() {
		q.cmd.Val = rawValue
	}
	q.kind = q.decideKind()
	if q.kind == kindWrite {
		return nil
	}
	return q.parseAdditions()
}

// readBody reads the body into the form. On /v2/raw, it returns the body instead.
func (q *request) readBody() (rawValue string, err error) {
	if q.isRaw() {
		return q.readRawRequest()
	}
	return "", q.form.Read(q.w, q.r, q.BodyBytes)
}

// decideKind is the only place that works out from the method, the route and the flags what a request is.
func (q *request) decideKind() kind {
	switch {
	case !wire.IsRead(q.r):
		return kindWrite
	case q.isRaw() && q.cmd.Wait:
		return kindRawWait
	case q.isRaw():
		return kindRawRead
	case q.route == wire.KeysRoute && q.cmd.Quorum:
		return kindQuorumRead // as in etcd, wait=true is ignored. The other routes catch up by themselves
	case q.cmd.Wait:
		return kindWatch
	}
	return kindRead
}
