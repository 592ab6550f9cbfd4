package keysapi

import (
	"net/http"

	"pando/eventhistory"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
)

// eventMessage is an event as one watch gets it.
type eventMessage struct {
	event      *eventhistory.Event
	head, tail string // of a Server-Sent Event
	exact      bool   // see encoder
	private    bool   // no other watch gets this event
}

// send writes the message. All watchers of an event share its encoding, which stays in memory as
// long as the event is in the history. A long event is encoded piece by piece for each watcher
// instead. With a chunker the pieces become one chunk, whose length a first pass finds.
func (m eventMessage) send(w http.ResponseWriter, chunker httpconn.ChunkingWriter) error {
	if m.event.Size() <= wire.ChunkSize && !m.exact && !m.private {
		return writeBetween(w, m.head, m.event.Encoded(encodeEvent), m.tail)
	}
	enc := newEncoder(w)
	defer enc.free()
	enc.line, enc.exact = true, m.exact
	if chunker != nil {
		enc.head = true
		m.encode(enc)
		chunker.BeginChunk(int(enc.sent))
		enc.head = false
	}
	m.encode(enc)
	return enc.err
}

func (m eventMessage) encode(enc *encoder) {
	enc.raw(m.head)
	enc.event(m.event)
	enc.raw(m.tail)
	enc.send()
}

// writeBetween sends a line and what surrounds it with one write.
func writeBetween(w http.ResponseWriter, head string, line []byte, tail string) error {
	if head != "" {
		line = append(append([]byte(head), line...), tail...)
	}
	_, err := w.Write(line)
	return err
}
