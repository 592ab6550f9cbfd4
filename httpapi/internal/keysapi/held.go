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

// When many clients write at once, the poller's goroutine serves their writes itself:
//
//  1. The poller parses a request, and asks whether it is brief (ServeClients in package ports).
//  2. If so, the poller calls the handler, which parses the command and checks the client's rights.
//  3. writeLater reserves room in the quota, queues the proposal, and holds the response.
//  4. The poller drives the log once, for all requests that have arrived together.
//  5. The log calls setOutcome, and one of a few workers calls respond.
//
// Steps 1 to 3 must never wait, because that goroutine serves many other connections. So each possible
// wait is predicted before it can begin, and its request then gets a goroutine of its own:
//
//	httpapi.IsWrite   another kind of request, or a compressed body
//	Member.MayWait    a shared key, whose copy may wait for the v3 database (Database.NearQuota)
//	Gate.AwaitState   a member that does not know yet whether there are passwords
//	request.mustWait  a password to verify, the agreed time, a leader, or a directory's TTL
//
// Declare a new wait in mustWait, or in Member.MayWait if only the member can foresee it. Step 5 may wait,
// but has to call willWait first, so that the other responses get another worker.
//
// A repeated GET must not wait either, because it runs inside its socket's read callback (instant.go in
// package httpserver). AwaitState and mustWait predict its waits too.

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
