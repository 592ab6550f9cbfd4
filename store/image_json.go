package store

import (
	"encoding/base64"
	"time"

	"pando/store/jsonstring"
)

// permanent is what etcd writes as the expiration of a node that has none.
const permanent = "0001-01-01T00:00:00Z"

// raw writes a short text that needs no escaping.
func (w *imageWriter) raw(s string) { w.buf = append(w.buf, s...) }

// text writes the inside of a string, however long.
func (w *imageWriter) text(s string) {
	for len(s) > imagePiece {
		end := jsonstring.Cut(s, imagePiece)
		w.buf = jsonstring.AppendLong(w.buf, s[:end])
		w.flushFull()
		s = s[end:]
	}
	w.buf = jsonstring.AppendLong(w.buf, s)
}

// base64 writes a string of base64, however long s is.
func (w *imageWriter) base64(s string) {
	const piece = imagePiece / 4 * 3 // a multiple of 3: no padding inside
	w.raw(`"`)
	for len(s) > piece {
		w.buf = base64.StdEncoding.AppendEncode(w.buf, []byte(s[:piece]))
		w.flushFull()
		s = s[piece:]
	}
	w.buf = base64.StdEncoding.AppendEncode(w.buf, []byte(s))
	w.raw(`"`)
}

// time writes nanoseconds since 1970 as etcd does; 0 is never.
func (w *imageWriter) time(unixNano int64) {
	w.raw(`"`)
	if unixNano == 0 {
		w.raw(permanent)
	} else {
		w.buf = time.Unix(0, unixNano).UTC().AppendFormat(w.buf, time.RFC3339Nano)
	}
	w.raw(`"`)
}

func (w *imageWriter) flushFull() {
	if len(w.buf) >= imageBuffer {
		w.flush()
	}
}

func (w *imageWriter) flush() {
	if w.err == nil {
		var n int
		n, w.err = w.to.Write(w.buf)
		w.written += int64(n)
	}
	w.buf = w.buf[:0]
}
