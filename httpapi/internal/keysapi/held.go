package keysapi

import (
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"pando/internal/conn/ability"
	"pando/internal/guard/access"
	"pando/internal/member/outcome"
	"pando/store"
)

// heldWrite is a write whose response is held until the log has answered.
type heldWrite struct {
	*Handler
	request  *http.Request
	command  store.Command
	progress progress
	wake     func()
	answered atomic.Bool // result and err are set
	result   store.Result
	err      error

	// The methods setOutcome and respond as functions, made once for all uses of a heldWrite.
	onOutcome func(store.Result, outcome.Timing, error)
	onWake    func(http.ResponseWriter) bool
}

// heldWrites are those whose responses have been written.
var heldWrites sync.Pool

// writeLater sends a command through the log, and holds the response until its event is there.
// Where many write at a time, that takes much less than a goroutine that waits for each.
func (h *Handler) writeLater(w ability.HoldingWriter, r *http.Request, c *store.Command, p *progress) error {
	hw, reused := heldWrites.Get().(*heldWrite)
	if !reused {
		hw = new(heldWrite)
		hw.onOutcome, hw.onWake = hw.setOutcome, hw.respond
	}
	hw.Handler, hw.request, hw.command, hw.progress, hw.wake = h, r, *c, *p, w.Waker()
	if err := h.server.DoThen(*c, hw.onOutcome); err != nil {
		return err
	}
	w.Hold(hw.onWake)
	return nil
}

// setOutcome keeps what the log has answered, and wakes the response.
func (hw *heldWrite) setOutcome(result store.Result, t outcome.Timing, err error) {
	hw.result, hw.progress.timing, hw.err = result, t, err
	wake := hw.wake
	hw.answered.Store(true) // from here on, respond may give hw to another request
	wake()
}

// respond writes the response if the log has answered, and returns hw to the pool.
func (hw *heldWrite) respond(w http.ResponseWriter) (done bool) {
	if !hw.answered.Load() {
		return false
	}
	p, err := &hw.progress, hw.err
	if errors.Is(err, access.ErrOutdated) {
		w.(ability.HoldingWriter).WillWait()
		hw.result, err = hw.writeAgain(hw.request, hw.command)
	}
	p.executed = hw.Now().Sub(p.started)
	if hw.slow.Is(p.executed) {
		w.(ability.HoldingWriter).WillWait() // for the line in the log
	}
	if err == nil {
		err = hw.answerWrite(w, &hw.result, p)
	}
	if err != nil {
		p.status = hw.fail(w, hw.request, err)
	}
	hw.observe(hw.request, p, false)
	*hw = heldWrite{onOutcome: hw.onOutcome, onWake: hw.onWake}
	heldWrites.Put(hw)
	return true
}
