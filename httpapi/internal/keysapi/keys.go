package keysapi

import (
	"errors"
	"net/http"

	"pando/auth"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/conn/ability"
	"pando/internal/guard/access"
	"pando/store"
)

var keysMethods = []string{"HEAD,GET,PUT,POST,DELETE"}

// ServeHTTP serves /v2/keys and /v2/raw.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if key, ok := wire.KeyFromPath(r.URL.Path); ok {
		h.ServeKey(w, r, key)
	}
}

// ServeKey answers a request for a key, "" for the root: docs/dev/spec/keys.md, section 5.
func (h *Handler) ServeKey(w http.ResponseWriter, r *http.Request, key string) {
	raw := wire.IsRaw(r.URL.Path)
	switch {
	case r.Method == http.MethodGet, r.Method == http.MethodPut, r.Method == http.MethodHead, r.Method == http.MethodDelete:
	case raw:
		h.refuseMethod(w, r, rawMethods)
		return
	case r.Method != http.MethodPost:
		h.refuseMethod(w, r, keysMethods)
		return
	}
	p := progress{started: h.Now(), raw: raw}
	f := parse.NewForm(h.Bodies, h.gate.Budget)
	defer f.Release()
	c, err := h.parseRequest(w, r, key, &f, &p)
	var a *additions
	if err == nil && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		var refused *store.Error
		if a, refused = additionsOf(r, &c); refused != nil {
			err = refused
		}
	}
	if err == nil {
		err = h.execute(w, r, &c, a, &f, &p)
	} else if !h.gate.Guard.Serves(h.server.View(), access.WithV2) {
		err = gate.ErrNotServed
	} else {
		p.client = h.gate.Count(r, "")
	}
	if errors.Is(err, gate.ErrMustWait) {
		w.(ability.HoldingWriter).Decline()
		return
	}
	if err != nil {
		pinned, release := h.gate.PinBody(w, r, f.Drop(&c)) // a failed comparison quotes the body
		defer release()
		p.status = h.fail(pinned, r, err)
	}
	h.observe(r, &p, c.Quorum)
}

// parseRequest reads the body of a request, and makes a command of the request.
func (h *Handler) parseRequest(w http.ResponseWriter, r *http.Request, key string, f *parse.Form, p *progress) (store.Command, error) {
	now := p.started
	var value string
	var err error
	if p.raw {
		value, err = h.readRawRequest(w, r, f, p)
	} else {
		err = f.Read(w, r, h.BodyBytes)
	}
	if err != nil {
		return store.Command{}, err
	}
	if parse.AwaitsBody(r) {
		now = h.Now() // a TTL begins when the request has come
		p.read = now.Sub(p.started)
	}
	p.ttl.at, p.ttl.agreed = h.Clock.At(now)
	c, refused := parse.Command(r.Method, key, r.URL.RawQuery, f, p.ttl.at)
	if refused != nil {
		return c, refused
	}
	if p.raw {
		c.Val = value
	}
	return c, nil
}

// execute checks that the client may do what it asks for, does it and answers. If it returns an
// error, nothing has been answered yet.
func (h *Handler) execute(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, f *parse.Form, p *progress) error {
	if !gate.MayWait(w) && (p.ttl.outdates(c) || (!wire.IsRead(r) && h.gate.CutOff())) {
		return gate.ErrMustWait
	}
	v, err := h.authorizeAndCount(w, r, c, a, p)
	if err != nil {
		return err
	}
	switch {
	case p.raw && wire.IsRead(r):
		return h.readRaw(w, r, c, a, v, p)
	case wire.IsRead(r) && c.Quorum:
		v, err = h.quorumView(w, r, c, a, p)
		if err != nil {
			return err
		}
		return h.read(w, r, c, a, v, p)
	case c.Wait:
		return h.watch(w, r, c, a, permitFor(r, c, a, v), p.client)
	case c.Method == http.MethodGet, c.Method == http.MethodHead:
		return h.read(w, r, c, a, v, p)
	}
	var refused *store.Error
	if p.conditional, refused = addConditions(r, c, v); refused != nil {
		return refused
	}
	if p.raw && updatesDirectory(c, v) {
		return store.NewError(store.CodeNotFile, c.Path, v.Index)
	}
	if p.ttl.outdates(c) {
		if err := h.restamp(w, r, p.ttl, c); err != nil {
			return err
		}
	}
	c.AsOf, c.Caller = v.RaftIndex, p.client
	return h.write(w, r, c, f, p)
}

// quorumView returns a View that has every write which was acknowledged before the call, if the
// client may still read by that View.
func (h *Handler) quorumView(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, p *progress) (*store.View, error) {
	if err := h.server.ReadBarrier(wire.DetachedContext(r)); err != nil {
		return nil, err
	}
	v, _, err := h.authorizeKey(w, r, c, a, true)
	p.executed = h.Now().Sub(p.started)
	return v, err
}

// authorizeAndCount first waits until keys are served. After gate.ErrMustWait nothing has been
// counted, because the request comes again.
func (h *Handler) authorizeAndCount(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, p *progress) (*store.View, error) {
	if err := h.gate.AwaitState(w, r); err != nil {
		return nil, err
	}
	v, user, err := h.authorizeKey(w, r, c, a, false)
	if errors.Is(err, auth.ErrUnverified) { // a remembered password needs no look at the clock
		if !gate.MayWait(w) {
			return nil, gate.ErrMustWait
		}
		began := h.Now()
		v, user, err = h.authorizeKey(w, r, c, a, true)
		p.password = h.Now().Sub(began)
	}
	if err == nil && r.Method == http.MethodGet && !gate.MayWait(w) {
		p.found, _ = v.Lookup(c.Path)
		if c.Quorum || c.Wait || a != nil || (p.found != nil && isLong(p.found)) || (p.raw && isBehind(v, r)) {
			return nil, gate.ErrMustWait
		}
	}
	p.client = h.gate.Count(r, user)
	h.gate.RecordRefusal(r, p.client, c, err)
	h.Observer.KeyV2(wire.ClientKey(c.Path))
	h.server.View().CountAuthLookup()
	return v, err
}
