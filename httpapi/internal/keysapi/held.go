package keysapi

import (
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"pando/httpapi/internal/parse"
	"pando/internal/network/httpconn"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
)

// heldWrite is a write whose response is held until the log has answered.
type heldWrite struct {
	request                  // a copy, without the form. It gets its writer when the response is due
	by      access.Admission // is here so that it costs no allocation
	wake    func()
	decided atomic.Bool // result and err are set
	result  store.Result
	err     error

	// The methods setOutcome and respond as functions, made once for all uses of a heldWrite.
	onOutcome func(store.Result, raft.Timing, error)
	onWake    func(http.ResponseWriter) bool
}

// heldWrites are those whose responses have been written.
var heldWrites sync.Pool

// writeLater sends a command through the log, and holds the response until its event is there.
// Where many write at a time, that takes much less than a goroutine that waits for each.
func (q *request) writeLater(w httpconn.HoldingWriter) error {
	hw, reused := heldWrites.Get().(*heldWrite)
	if !reused {
		hw = new(heldWrite)
		hw.onOutcome, hw.onWake = hw.setOutcome, hw.respond
	}
	hw.request, hw.wake = *q, w.Waker()
	hw.w, hw.form = nil, parse.Form{} // the handler releases the body's memory
	hw.by = access.Admission{At: q.admittedAt, Client: q.client}
	if err := q.server.WriteThen(q.cmd, &hw.by, hw.onOutcome); err != nil {
		return err
	}
	q.client = nil // the copy counts the request's bytes
	w.Hold(hw.onWake)
	return nil
}

// setOutcome keeps what the log has answered, and wakes the response.
func (hw *heldWrite) setOutcome(result store.Result, t raft.Timing, err error) {
	hw.result, hw.timing, hw.err = result, t, err
	wake := hw.wake
	hw.decided.Store(true) // from here on, respond may give hw to another request
	wake()
}

// respond writes the response if the log has answered, and returns hw to the pool.
func (hw *heldWrite) respond(w http.ResponseWriter) (done bool) {
	if !hw.decided.Load() {
		return false
	}
	hw.w = w
	if errors.Is(hw.err, access.ErrOutdated) {
		willWait(w)
		hw.result, hw.err = hw.writeAgain()
	}
	hw.executed = hw.Now().Sub(hw.started)
	if hw.slow.Is(hw.executed) {
		willWait(w) // for the line in the log
	}
	hw.finish(hw.answerWrite(&hw.result, hw.err))
	*hw = heldWrite{onOutcome: hw.onOutcome, onWake: hw.onWake}
	heldWrites.Put(hw)
	return true
}
