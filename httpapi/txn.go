package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"pando/auth"
	"pando/internal/guard/access"
	"pando/internal/history/traffic"
	"pando/internal/member/txn"
	"pando/store"
)

const (
	// opMemory is what an operation and its answer take besides their texts, in bytes.
	opMemory = 768
	// elementMemory is what a directory on its way takes, which an answer may keep.
	elementMemory = 192
)

// transaction is one request of txnRoute.
type transaction struct {
	txnBody
	h *keysHandler
	w http.ResponseWriter
	r *http.Request

	progress
	exact    bool   // see additions
	untagged []bool // the GETs whose client may not know a tag; nil without passwords
	result   txn.Result
	replaced int64 // View.Replaced from before the transaction
}

// serveTxn serves /v2/txn. The Server has to be a txn.Transactor.
func (h *keysHandler) serveTxn(w http.ResponseWriter, r *http.Request) {
	t := &transaction{h: h, w: w, r: r, progress: progress{started: h.Now()}}
	f := newForm(h.Bodies, h.gate.Budget)
	defer f.release()
	err := t.parse(&f)
	if err == nil {
		err = t.execute()
	} else {
		t.client = h.gate.count(r, "")
	}
	w, release := h.gate.pinBody(w, r, f.release()) // the response needs the operations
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
func (t *transaction) parse(f *form) error {
	h := t.h
	text, err := f.readDecoded(t.w, t.r, h.BodyBytes)
	if err != nil {
		return err
	}
	a, refused := additionsOf(t.r, &store.Command{})
	if refused != nil {
		return refused
	}
	now := h.Now()
	t.exact, t.read = a != nil && a.exact, now.Sub(t.started)
	t.ttl.at, t.ttl.agreed = h.Clock.At(now)
	if t.txnBody, err = parseTxn(text, h.server.(txn.Transactor).MaxTxnOps(), t.ttl.at); err != nil {
		return err
	}
	elements, err := t.checkKeys(h.KeyBytes)
	if err != nil {
		return err
	}
	if memory := max(len(t.ops)*opMemory, elements*elementMemory); memory > chunkSize {
		return f.take(int64(memory))
	}
	return nil
}

// execute checks the rights, and carries out the operations. It sends no response.
func (t *transaction) execute() error {
	h := t.h
	if err := h.gate.awaitState(t.w, t.r); err != nil {
		return err
	}
	v, err := t.authorize()
	if err != nil {
		return err
	}
	var outdated []*store.Command
	for i := range t.ops {
		c := &t.ops[i].Command
		h.Observer.KeyV2(clientKey(c.Path))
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
	if t.ops.ReadOnly() {
		t.result, err = t.readOnly(detachedContext(t.r))
	} else {
		ctx, done := h.gate.writeContext(t.w, t.r)
		timed := &timingContext{Context: traffic.WithClient(ctx, t.client)}
		t.result, err = h.server.(txn.Transactor).Transact(&access.Admission{Context: timed, At: v.RaftIndex, Decide: func() error {
			_, err := t.authorize()
			return err
		}}, t.ops)
		done()
		t.timing = timed.timing
	}
	switch t.executed = h.Now().Sub(t.started); {
	case err != nil:
		return err
	case t.result.Err != nil:
		return &opError{Err: t.result.Err, op: t.result.Failed}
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
	return t.ops.Apply(v.Scratch()), nil
}

// asRequest returns the request of the keys API that an operation stands for, as far as rights go.
func (t *transaction) asRequest(i int) *http.Request {
	r := *t.r
	r.Method, r.URL = t.ops[i].Method, &url.URL{Path: keysRoute + clientKey(t.ops[i].Path)}
	if t.slashes[i] {
		r.URL.Path += "/"
	}
	return &r
}

// authorize returns the View by which all operations are allowed. The first call counts the request.
func (t *transaction) authorize() (*store.View, error) {
	var user string
	v, err := t.h.gate.authorize(access.WithV2, func(v *store.View, now access.State) (err error) {
		if user, t.untagged = "", nil; now.Any() {
			user, err = t.checkRights(v, now)
		}
		return err
	})
	if t.client == nil {
		t.client = t.h.gate.count(t.r, user)
	}
	if refused, ok := errors.AsType[*opError](err); ok {
		t.h.gate.recordRefusal(t.asRequest(refused.op), t.client, &t.ops[refused.op].Command, err)
	}
	return v, err
}

// checkRights returns the user whose password was right, if one was checked.
func (t *transaction) checkRights(v *store.View, now access.State) (user string, err error) {
	ctx, guard, who := detachedContext(t.r), t.h.gate.Guard, credentialsOf(t.r)
	t.untagged = make([]bool, len(t.ops))
	for i := range t.ops {
		op := &t.ops[i]
		asked := claimOf(who, t.asRequest(i), &op.Command, nil)
		if err = asked.check(ctx, guard, v, now); err == nil && (op.PrevTag != "" || !op.Writes()) {
			err = asked.forTag().check(ctx, guard, v, now)
			// A wrong password is refused, or one request could have it checked for each operation.
			if op.PrevTag == "" && errors.Is(err, auth.ErrDenied) && (now.V2 || who.Anonymous) {
				t.untagged[i], err = true, nil
			}
		}
		if err != nil {
			return "", &opError{Err: err, op: i}
		}
		if now.V2 || now.ClassOfPath(clientKey(op.Path), asked.subtree) == access.Shared {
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
	if size > chunkSize {
		pinned, release := h.gate.pinSince(w, size, t.replaced)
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
			e.beginAt(clientKey(t.ops[i].Path))
			e.shapedNode(a.Node, -1, &additions{}, false)
		}
		e.raw("}")
	}
	e.raw("]}\n")
	e.end()
	t.status, t.sent = e.status, e.sent
}
