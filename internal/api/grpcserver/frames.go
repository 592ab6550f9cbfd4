package grpcserver

import (
	"encoding/binary"

	"golang.org/x/net/http2"
)

// frames follows one direction of an HTTP/2 connection (RFC 9113, section 4.1). It checks nothing:
// gRPC reads the same bytes, and closes a connection that breaks the protocol.
type frames struct {
	// began is called for each frame, and data for each piece of a DATA frame without its padding.
	began func(kind http2.FrameType, flags http2.Flags, stream uint32)
	data  func(stream uint32, piece []byte)

	head    [9]byte
	inHead  int // bytes of head that have come
	stream  uint32
	padded  bool // the next byte is the length of the padding
	content int  // bytes to pass to data
	skip    int  // bytes to ignore after those
}

// scan takes the next bytes of the connection while it may, and returns the rest.
func (f *frames) scan(p []byte, may func(rest []byte) bool) []byte {
	for len(p) > 0 && may(p) {
		n := 1
		switch {
		case f.padded:
			f.padded, f.skip = false, min(int(p[0]), f.content-1)
			f.content -= 1 + f.skip
		case f.content > 0:
			n = min(len(p), f.content)
			f.content -= n
			f.data(f.stream, p[:n])
		case f.skip > 0:
			n = min(len(p), f.skip)
			f.skip -= n
		default:
			n = copy(f.head[f.inHead:], p)
			if f.inHead += n; f.inHead == len(f.head) {
				f.begin()
			}
		}
		p = p[n:]
	}
	return p
}

func (f *frames) begin() {
	length := int(binary.BigEndian.Uint32(f.head[:]) >> 8)
	kind, flags := http2.FrameType(f.head[3]), http2.Flags(f.head[4])
	f.inHead, f.stream = 0, binary.BigEndian.Uint32(f.head[5:])&^(1<<31)
	if kind == http2.FrameData {
		f.content, f.padded = length, length > 0 && flags.Has(http2.FlagDataPadded)
	} else {
		f.skip = length
	}
	f.began(kind, flags, f.stream)
}
