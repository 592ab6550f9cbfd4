package grpcserver

import (
	"encoding/binary"

	"pando/internal/security/budget"
)

// prefixBytes is the length of what precedes each message: a flag, and the message's length.
const prefixBytes = 5

// refusedMessage replaces the start of a request for which there is no memory. gRPC has no other
// way to fail a call whose request is still arriving. A single zero is not valid protobuf.
var refusedMessage = [prefixBytes + 1]byte{0, 0, 0, 0, 1, 0}

// arrival is the message that a client is sending on a stream. The whole of it is charged at once:
// clients interleave their messages, so none would be completed if each got a part of the memory.
type arrival struct {
	prefix  [prefixBytes]byte
	missing int64 // bytes of the message
	charged int64
	hold    *budget.Hold // nil if nothing is charged
}

// begin is called when the prefix is complete. It reports whether there is memory for the message.
func (a *arrival) begin(account *budget.Account, maxBytes int) bool {
	a.missing = int64(binary.BigEndian.Uint32(a.prefix[1:]))
	if a.missing <= small || a.missing > int64(maxBytes) { // gRPC refuses the latter unread
		return true
	}
	hold := &budget.Hold{Account: account}
	if hold.Take(a.missing) != nil {
		return false
	}
	a.hold, a.charged = hold, a.missing
	account.Await(a.charged)
	return true
}

// advance is called when n more bytes of the message have come.
func (a *arrival) advance(n int) {
	if a.hold != nil {
		a.hold.Account.Moved(n)
	}
	if a.missing -= int64(n); a.missing == 0 {
		a.end()
	}
}

// end is called when the message is complete, or never will be.
func (a *arrival) end() {
	if a.hold != nil {
		a.hold.Account.Await(-a.charged)
		a.hold.Close()
		a.hold = nil
	}
}
