package snapshot

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
)

// Stream is a snapshot on its way to somebody else, as the bytes of its file. The crc stands in front of them, so the payload
// is written twice: once to be measured and summed up, and once for the reader.
type Stream struct {
	head, tail []byte
	payload    Payload
	size       int64 // of the payload
}

// NewStream measures a payload, which takes about as long as writing it.
func NewStream(m Meta, p Payload) (*Stream, error) {
	sum := &summed{}
	if _, err := p.WriteTo(sum); err != nil {
		return nil, err
	}
	tail := appendMeta(nil, m)
	inner := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.BytesType), uint64(sum.n))
	crc := crc32.Update(joined(crc32.Checksum(inner, castagnoli), sum.crc, sum.n), castagnoli, tail)
	head := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(crc))
	head = protowire.AppendTag(head, 2, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(len(inner)+len(tail))+uint64(sum.n))
	return &Stream{head: append(head, inner...), tail: tail, payload: p, size: sum.n}, nil
}

// Size is how many bytes WriteTo writes.
func (s *Stream) Size() int64 { return int64(len(s.head)+len(s.tail)) + s.size }

// WriteTo writes the file. What w does with each piece may take as long as it likes.
func (s *Stream) WriteTo(w io.Writer) (int64, error) {
	to := &counter{}
	out := bufio.NewWriterSize(io.MultiWriter(w, to), 32<<10)
	_, err := out.Write(s.head)
	if err == nil {
		_, err = s.payload.WriteTo(out)
	}
	if err == nil {
		_, err = out.Write(s.tail)
	}
	if err == nil {
		err = out.Flush()
	}
	if err == nil && to.n != s.Size() {
		err = fmt.Errorf("the payload of a snapshot changed its length from %d bytes by %d while it was sent", s.size, to.n-s.Size())
	}
	return to.n, err
}

// summed counts and sums up what is written to it.
type summed struct {
	counter
	crc uint32
}

func (s *summed) Write(b []byte) (int, error) {
	s.crc = crc32.Update(s.crc, castagnoli, b)
	return s.counter.Write(b)
}

// joined is the crc of one piece behind another, of which n bytes have the crc behind. A crc is linear, so it is enough to
// know what n zeros make of the first one.
func joined(first, behind uint32, n int64) uint32 {
	zeros := make([]byte, 64<<10)
	empty := uint32(0)
	for n > 0 {
		piece := zeros[:min(n, int64(len(zeros)))]
		first, empty = crc32.Update(first, castagnoli, piece), crc32.Update(empty, castagnoli, piece)
		n -= int64(len(piece))
	}
	return first ^ empty ^ behind
}
