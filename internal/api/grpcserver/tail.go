package grpcserver

import (
	"sync"

	"google.golang.org/grpc/mem"
)

// pieceBytes is the unit in which a tail is allocated, charged and released.
const pieceBytes = 32 << 10

// tail is fields of an answer that its handler has encoded itself. They are in memory once, and a
// large tail needs no large allocation.
type tail struct {
	start  []byte    // the first few bytes, which are not charged
	pieces []*[]byte // each is charged as pieceCost says
	size   int
}

// Append adds encoded fields to the end of the answer of a unary handler. It copies them, and pays
// for the copy. The error is a status.
func (c *Call) Append(fields ...[]byte) error {
	t := &c.tail
	for _, p := range fields {
		if t.size += len(p); t.size <= small {
			t.start = append(t.start, p...)
			continue
		}
		for len(p) > 0 {
			if n := len(t.pieces); n == 0 || len(*t.pieces[n-1]) == pieceBytes {
				if err := c.answers.Take(c.pieceCost()); err != nil {
					return asStatus(err)
				}
				t.pieces = append(t.pieces, piecePool{}.Get(0))
			}
			last := t.pieces[len(t.pieces)-1]
			n := min(len(p), pieceBytes-len(*last))
			*last, p = append(*last, p[:n]...), p[n:]
		}
	}
	return nil
}

// Appended is how many bytes Append has added to the answer.
func (c *Call) Appended() int { return c.tail.size }

func (c *Call) pieceCost() int64 {
	if c.relay != nil {
		return pieceBytes * c.copies
	}
	return pieceBytes
}

// encodeTail moves the tail behind the encoded answer. Each piece stays charged until it is written.
func (c *Call) encodeTail() {
	t := c.tail
	if t.size == 0 {
		return
	}
	c.tail = tail{}
	c.options.Sent(t.size)
	if len(t.start) > 0 {
		c.encoded = append(c.encoded, mem.SliceBuffer(t.start))
	}
	var pool mem.BufferPool = piecePool{}
	if charged := int64(len(t.pieces)) * c.pieceCost(); c.relay != nil {
		c.relay.expect(charged)
	} else if charged > 0 {
		c.Account().Await(charged)
		pool = &unread{pool, c.answers, pieceBytes}
	}
	for _, p := range t.pieces {
		c.encoded = append(c.encoded, mem.NewBuffer(p, pool))
	}
}

// DropAppended undoes all calls of Append.
func (c *Call) DropAppended() {
	c.answers.Give(int64(len(c.tail.pieces)) * c.pieceCost())
	c.tail = tail{}
}

var pieces = sync.Pool{New: func() any { return new(make([]byte, 0, pieceBytes)) }}

// piecePool is a pool of pieces. Unlike gRPC's own, it does not clear them.
type piecePool struct{}

// Get implements mem.BufferPool.
func (piecePool) Get(length int) *[]byte {
	p := pieces.Get().(*[]byte)
	*p = (*p)[:length]
	return p
}

// Put implements mem.BufferPool.
func (piecePool) Put(p *[]byte) { pieces.Put(p) }
