package budget

import (
	"io"
	"slices"
)

// writePiece is how many bytes are sent between two reports of progress.
const writePiece = 32 << 10

// WriteWhole writes p with one call, of which net/http makes one chunk. The progress of the client
// is seen below net/http, by Send, which calls moved after each piece. The connection speaks HTTP/1.
func (a *Account) WriteWhole(w io.Writer, p []byte, moved func()) (int, error) {
	if len(p) <= writePiece {
		defer a.Moved(len(p))
		return w.Write(p)
	}
	a.whole.Store(new(moved))
	defer a.whole.Store(nil)
	return w.Write(p)
}

// Send is how a connection writes to its socket. The account may be nil.
func (a *Account) Send(socket io.Writer, p []byte) (written int, err error) {
	var moved *func()
	if a != nil {
		moved = a.whole.Load()
	}
	if moved == nil {
		return socket.Write(p)
	}
	for piece := range slices.Chunk(p, writePiece) {
		n, err := socket.Write(piece)
		if written += n; err != nil {
			return written, err
		}
		a.Moved(n)
		(*moved)()
	}
	return written, nil
}
