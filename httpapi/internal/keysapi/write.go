package keysapi

import (
	"errors"
	"net/http"

	"pando/eventhistory"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/security/access"
	"pando/store"
)

// maxHeld is the longest body of a held write. Package httpserver bounds longer ones only until their
// handlers return.
const maxHeld = 4 << 10

// write sends the command through the log, and responds with its event.
func (q *request) write(admitted *store.View) error {
	if err := q.completeCommand(admitted); err != nil {
		return err
	}
	q.admittedAt = admitted.RaftIndex
	if w, ok := q.w.(httpconn.HoldingWriter); ok && q.isHeld(w) {
		return q.writeLater(w)
	}
	ctx, done := q.gate.WriteContext(q.w, q.r)
	result, took, err := q.server.Write(ctx, q.cmd, &access.Admission{At: q.admittedAt, Client: q.client})
	done()
	if errors.Is(err, access.ErrOutdated) {
		result, err = q.writeAgain()
	}
	q.timing, q.executed = took, q.Now().Sub(q.started)
	return q.answerWrite(&result, err)
}

// completeCommand adds to the command what parsing could not know: the conditions that depend on the
// View, and the agreed time.
func (q *request) completeCommand(admitted *store.View) error {
	c := &q.cmd
	var refused *store.Error
	q.conditional, refused = addConditions(q.r, c, admitted)
	if refused != nil {
		return refused
	}
	if q.isRaw() && updatesDirectory(c, admitted) {
		return store.NewError(store.CodeNotFile, c.Path, admitted.Index)
	}
	if q.ttl.outdates(c) {
		return q.restamp(q.w, q.r, q.ttl, c)
	}
	return nil
}

// isHeld reports whether the write waits for the log without a goroutine. It must do so if its handler
// may not wait. It also does so if many clients write at once.
func (q *request) isHeld(w httpconn.HoldingWriter) bool {
	if !w.MayWait() {
		return true
	}
	shortWrites := w.OnlyWrites() && q.r.ContentLength <= maxHeld
	return shortWrites && q.server.Crowded() && !q.gate.Server.CutOff()
}

// writeAgain carries out a write that a change of the rules has overtaken, if the new rules allow it.
func (q *request) writeAgain() (store.Result, error) {
	again := *q // the closure would move q to the heap, for every request
	again.w = nil
	by := &access.Admission{At: q.admittedAt, Client: q.client, Decide: func() error {
		_, _, err := again.authorize(anyPassword)
		again.gate.RecordRefusal(again.r, again.client, &again.cmd, err)
		return err
	}}
	result, _, err := q.server.Write(wire.DetachedContext(q.r), q.cmd, by)
	return result, err
}

// answerWrite responds with the outcome of a write, whether the write was held or has waited. If it
// returns an error, nothing has been sent yet.
func (q *request) answerWrite(result *store.Result, err error) error {
	switch {
	case err != nil:
		return err
	case result.Err != nil && q.conditional:
		return asFailedCondition(result.Err)
	case result.Err != nil:
		return result.Err
	}
	q.form.Drop(&q.cmd) // the response shows only values of the tree, which are pinned below
	if q.isRaw() {
		result.Event = q.rawResult(result.Event)
	}
	q.setHeaders(q.w, result.Event.Index(), q.server.View())
	w, release := q.gate.PinValues(q.w, result.Event.Size())
	defer release()
	enc := newEncoder(w)
	defer enc.free()
	enc.status = statusOf(result.Event)
	enc.event(result.Event)
	enc.end()
	q.status, q.sent = enc.status, enc.sent
	return nil
}

// statusOf is 201 if the write created a node, else 200.
func statusOf(e *eventhistory.Event) int {
	if e.Action == "create" || e.Action == "set" && e.PrevNode == nil {
		return http.StatusCreated
	}
	return http.StatusOK
}
