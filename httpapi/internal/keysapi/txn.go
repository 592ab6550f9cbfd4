package keysapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
	"pando/store/txn"
)

const (
	// opMemory is what an operation and its answer take besides their texts, in bytes.
	opMemory = 768
	// elementMemory is what a directory on its way takes, which an answer may keep.
	elementMemory = 192
)

// transaction is one request of /v2/txn.
type transaction struct {
	parse.Transaction
	h *Handler
	w http.ResponseWriter
	r *http.Request

	progress
	ttl      ttlStart
	exact    bool   // see additions
	untagged []bool // the GETs whose client may not know a tag; nil without passwords
	result   txn.Result
	replaced int64 // View.Replaced from before the transaction
}

// ServeTxn serves /v2/txn.
func (h *Handler) ServeTxn(w http.ResponseWriter, r *http.Request) {
	t := &transaction{h: h, w: w, r: r, progress: progress{started: h.Now()}}
	f := parse.NewForm(h.Bodies, h.gate.Budget)
	defer f.Release()
	err := t.parse(&f)
	if err == nil {
		err = t.execute()
	} else {
		t.client = h.gate.Count(r, "")
	}
	w, release := h.gate.PinBody(w, r, f.Release()) // the response needs the operations
	defer release()
	if err == nil {
		t.answer(w)
	} else {
		t.status = h.fail(w, r, err)
	}
	t.client.Transferred(requestBytes(r) + int(t.sent))
	h.logIfSlow(r, &t.progress, h.Now().Sub(t.started))
}

// parse reads the request. It takes the memory of the answer too, so that nothing is refused for
// lack of it after it has been written.
func (t *transaction) parse(f *parse.Form) error {
	h := t.h
	text, err := f.ReadDecoded(t.w, t.r, h.BodyBytes)
	if err != nil {
		return err
	}
	a, err := additionsIn(t.r.URL.RawQuery)
	if err != nil {
		return err
	}
	now := h.Now()
	t.exact, t.parsed = a.exact, now.Sub(t.started)
	t.ttl.at, t.ttl.agreed = h.Clock.At(now)
	if t.Transaction, err = parse.Txn(text, h.server.MaxTxnOps(), t.ttl.at); err != nil {
		return err
	}
	elements, err := t.CheckKeys(h.KeyBytes)
	if err != nil {
		return err
	}
	if memory := max(len(t.Ops)*opMemory, elements*elementMemory); memory > wire.ChunkSize {
		return f.Reserve(int64(memory))
	}
	return nil
}

// execute checks the rights, and carries out the operations. It sends no response.
func (t *transaction) execute() error {
	h := t.h
	if err := h.gate.AwaitState(t.w, t.r); err != nil {
		return err
	}
	began := h.Now()
	v, err := t.authorize()
	if !gate.CredentialsOf(t.r).Anonymous {
		t.password = h.Now().Sub(began)
	}
	if err != nil {
		return err
	}
	var outdated []*store.Command
	for i := range t.Ops {
		c := &t.Ops[i].Command
		h.Observer.KeyV2(wire.ClientKey(c.Path))
		if t.ttl.outdates(c) {
			outdated = append(outdated, c)
		}
	}
	if outdated != nil {
		if err := h.restamp(t.w, t.r, t.ttl, outdated...); err != nil {
			return err
		}
	}
	t.replaced = v.Replaced()
	if t.Ops.ReadOnly() {
		t.result, err = t.readOnly(wire.DetachedContext(t.r))
	} else {
		ctx, done := h.gate.WriteContext(t.w, t.r)
		by := &access.Admission{At: v.RaftIndex, Client: t.client, Decide: func() error {
			_, err := t.authorize()
			return err
		}}
		t.result, t.timing, err = h.server.Transact(ctx, t.Ops, by)
		done()
	}
	switch t.executed = h.Now().Sub(t.started); {
	case err != nil:
		return err
	case t.result.Err != nil:
		return &parse.OpError{Err: t.result.Err, Op: t.result.Failed}
	}
	return nil
}

func (t *transaction) readOnly(ctx context.Context) (txn.Result, error) {
	if err := t.h.server.ReadBarrier(ctx); err != nil {
		return txn.Result{}, err
	}
	v, err := t.authorize() // by what is known now
	if err != nil {
		return txn.Result{}, err
	}
	return t.Ops.Apply(v.Scratch()), nil
}

// keyAsSent returns the key of an operation as roles match it.
func (t *transaction) keyAsSent(i int) string {
	key := wire.ClientKey(t.Ops[i].Path)
	if t.Slashes[i] {
		key += "/"
	}
	return key
}

// asRequest returns the request of the keys API that an operation stands for, for the record of a refusal.
func (t *transaction) asRequest(i int) *http.Request {
	r := *t.r
	r.Method, r.URL = t.Ops[i].Method, &url.URL{Path: wire.KeysRoute + t.keyAsSent(i)}
	return &r
}

// authorize returns the View by which all operations are allowed. The first call counts the request.
func (t *transaction) authorize() (*store.View, error) {
	var user string
	v, err := t.h.gate.Authorize(access.WithV2, func(v *store.View, now access.State) (err error) {
		if user, t.untagged = "", nil; now.Any() {
			user, err = t.checkRights(v, now)
		}
		return err
	})
	if t.client == nil {
		t.client = t.h.gate.CountAs(t.r, user, "TXN", wire.ClientKey(t.Ops[0].Path))
	}
	if refused, ok := errors.AsType[*parse.OpError](err); ok {
		t.h.gate.RecordRefusal(t.asRequest(refused.Op), t.client, &t.Ops[refused.Op].Command, err)
	}
	return v, err
}

// checkRights returns the user whose password was right, if one was checked.
func (t *transaction) checkRights(v *store.View, now access.State) (user string, err error) {
	ctx, guard, who := wire.DetachedContext(t.r), t.h.gate.Guard, gate.CredentialsOf(t.r)
	t.untagged = make([]bool, len(t.Ops))
	for i := range t.Ops {
		op := &t.Ops[i]
		asked := claimOf(who, t.keyAsSent(i), &op.Command, op.Writes())
		if err = asked.check(ctx, guard, v, now); err == nil && (op.PrevTag != "" || !op.Writes()) {
			err = asked.forTag().check(ctx, guard, v, now)
			// A wrong password is refused, or one request could have it checked for each operation.
			if op.PrevTag == "" && errors.Is(err, auth.ErrDenied) && (now.V2 || who.Anonymous) {
				t.untagged[i], err = true, nil
			}
		}
		if err != nil {
			return "", &parse.OpError{Err: err, Op: i}
		}
		if asked.provesUser(now) {
			user = who.User
		}
	}
	return user, nil
}

// answer sends the results in bounded memory.
func (t *transaction) answer(w http.ResponseWriter) {
	h, result, v := t.h, &t.result, t.h.server.View()
	var size int64
	for _, a := range result.Answers {
		if a.Event != nil {
			size += int64(a.Event.Size())
		} else if v.CountGet(false, a.Node != nil); a.Node != nil {
			size += memoryOf(a.Node)
		}
	}
	h.setHeaders(w, result.Index, v)
	if size > wire.ChunkSize {
		pinned, release := h.gate.PinSince(w, size, t.replaced)
		defer release()
		w = pinned
	}
	e := newEncoder(w)
	defer e.free()
	e.exact, e.now = t.exact, h.agreedNow()
	separator := `{"action":"txn","results":[`
	for i := 0; i < len(result.Answers) && e.err == nil; i++ {
		e.raw(separator)
		separator = ","
		switch a := result.Answers[i]; {
		case a.Event != nil:
			e.eventFields(a.Event)
		case a.Missing != nil:
			e.errorFields(a.Missing)
		default:
			if a.Node.Dir() && (t.untagged == nil || !t.untagged[i]) {
				e.tag = a.Node.Tag()
			}
			e.raw(`{"action":"get","node":{`)
			e.beginAt(wire.ClientKey(t.Ops[i].Path))
			e.shapedNode(a.Node, -1, noAdditions, false)
		}
		e.raw("}")
	}
	e.raw("]}\n")
	e.end()
	t.status, t.sent = e.status, e.sent
}
