package keysapi

import (
	"errors"
	"net/http"

	"pando/eventhistory"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/conn/ability"
	"pando/internal/guard/access"
	"pando/internal/history/traffic"
	"pando/store"
)

// maxHeld is the longest body of a held write. Package front bounds longer ones only until their
// handlers return.
const maxHeld = 4 << 10

// write sends a command through the log and answers with its event.
func (h *Handler) write(w http.ResponseWriter, r *http.Request, c *store.Command, f *parse.Form, p *progress) error {
	held, ok := w.(ability.HoldingWriter)
	if ok && (!held.MayWait() || (h.server.Crowded() && held.OnlyWrites() && r.ContentLength <= maxHeld && !h.gate.CutOff())) {
		return h.writeLater(held, r, c, p)
	}
	ctx, done := h.gate.WriteContext(w, r)
	t := &timingContext{Context: ctx} // Do fills in where the time went
	result, err := h.server.Do(t, *c)
	done()
	if errors.Is(err, access.ErrOutdated) {
		result, err = h.writeAgain(r, *c)
	}
	p.timing = t.timing
	p.executed = h.Now().Sub(p.started)
	if err != nil {
		return err
	}
	if result.Err == nil {
		f.Drop(c) // the response shows only values of the tree, which answerWrite pins
	}
	return h.answerWrite(w, &result, p)
}

// writeAgain carries out a write that a change of the rules has overtaken, if the new ones allow it.
func (h *Handler) writeAgain(r *http.Request, c store.Command) (store.Result, error) {
	return h.server.Do(&access.Admission{Context: wire.DetachedContext(r), At: c.AsOf, Decide: func() error {
		_, _, err := h.authorizeKey(nil, r, &c, nil, true)
		client, _ := c.Caller.(*traffic.Client)
		h.gate.RecordRefusal(r, client, &c, err)
		return err
	}}, c)
}

// answerWrite answers with the event of a command. If it returns an error, nothing has been answered yet.
func (h *Handler) answerWrite(w http.ResponseWriter, result *store.Result, p *progress) error {
	if result.Err != nil && p.conditional {
		return asFailedCondition(result.Err)
	}
	if result.Err != nil {
		return result.Err
	}
	if p.raw {
		result.Event = rawResult(w.Header(), result.Event, p)
	}
	h.setHeaders(w, result.Event.Index(), h.server.View())
	w, release := h.gate.PinValues(w, result.Event.Size())
	defer release()
	enc := newEncoder(w)
	defer enc.free()
	enc.status = statusOf(result.Event)
	enc.event(result.Event)
	enc.end()
	p.status, p.sent = enc.status, enc.sent
	return nil
}

// statusOf is 201 if the write created a node, else 200.
func statusOf(e *eventhistory.Event) int {
	if e.Action == "create" || e.Action == "set" && e.PrevNode == nil {
		return http.StatusCreated
	}
	return http.StatusOK
}
