//go:build long

package frames

import (
	"bytes"
	"math"
	"math/rand/v2"

	"golang.org/x/net/http2"
)

const (
	maxFrame    = 16 << 10
	firstWindow = 64<<10 - 1
)

// script composes the frames of one connection. They do not depend on the server's responses, so a
// seed always gives the same frames. Writes go to memory and cannot fail.
type script struct {
	random   *rand.Rand
	requests []request
	library  bool // the client passes for a gRPC library, and so gets gRPC's own transport with TLS too

	pending bytes.Buffer
	framer  *http2.Framer
	streams []*stream
}

// stream stays in its script after an end or a reset, so that later frames can hit it.
type stream struct {
	id           uint32
	body, unsent []byte
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (s *script) oneIn(n int) bool { return s.random.IntN(n) == 0 }

// compose returns the bytes of a connection in bursts. The last burst may end within a frame.
func compose(random *rand.Rand) (bursts [][]byte) {
	s := &script{random: random, requests: rpcRequests, library: random.IntN(2) == 0}
	if !s.library {
		s.requests = oneOf(random, rpcRequests, jsonRequests, jsonRequests)
	}
	s.framer = http2.NewFramer(&s.pending, nil)
	s.framer.AllowIllegalWrites = true
	s.pending.WriteString(http2.ClientPreface)
	s.setWindow()
	_ = s.framer.WriteSettingsAck()
	s.call()
	for range random.IntN(40) {
		if s.oneIn(2) {
			bursts = append(bursts, bytes.Clone(s.pending.Bytes()))
			s.pending.Reset()
		}
		s.step()
	}
	if s.oneIn(3) {
		s.pending.Truncate(random.IntN(s.pending.Len()))
	}
	return append(bursts, s.pending.Bytes())
}

// step adds at least one frame.
func (s *script) step() {
	st := oneOf(s.random, s.streams...)
	switch n := s.random.IntN(100); {
	case n < 20:
		s.call()
	case n < 30:
		s.open(s.oneIn(4))
	case n < 50:
		s.data(st, s.random.IntN(len(st.unsent)+1), s.oneIn(4))
	case n < 65:
		s.data(st, oneOf(s.random, 0, len(st.unsent)), true)
	case n < 75:
		_ = s.framer.WriteRSTStream(st.id, oneOf(s.random, http2.ErrCodeNo, http2.ErrCodeCancel))
	case n < 85:
		_ = s.framer.WriteWindowUpdate(oneOf(s.random, 0, st.id), oneOf[uint32](s.random, 1, 1000, 1<<20))
	case n < 94:
		s.setWindow()
	default:
		s.oddFrame(st)
	}
}

// oddFrame adds a frame after which a server may close the connection.
func (s *script) oddFrame(st *stream) {
	switch s.random.IntN(5) {
	case 0:
		s.headers(st.id, s.oneIn(2), "trailer-field", "1")
	case 1:
		_ = s.framer.WriteGoAway(0, http2.ErrCodeNo, nil)
	case 2:
		_ = s.framer.WriteWindowUpdate(oneOf(s.random, 0, st.id), oneOf[uint32](s.random, 0, math.MaxInt32))
	case 3:
		_ = s.framer.WritePing(s.oneIn(2), [8]byte{})
	default:
		payload := make([]byte, s.random.IntN(10))
		for i := range payload {
			payload[i] = byte(s.random.Uint32())
		}
		kind, flags := http2.FrameType(s.random.IntN(11)), http2.Flags(s.random.Uint32())
		_ = s.framer.WriteRawFrame(kind, flags, oneOf(s.random, 0, st.id, st.id+1), payload)
	}
}

// setWindow closes, narrows or opens the windows of all streams.
func (s *script) setWindow() {
	size := oneOf[uint32](s.random, 0, 7, firstWindow, 1<<20)
	_ = s.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: size})
}

// call adds a whole request, which may lack its end.
func (s *script) call() {
	st := s.open(false)
	s.data(st, len(st.body), !s.oneIn(3))
}

func (s *script) open(end bool) *stream {
	r := oneOf(s.random, s.requests...)
	st := &stream{id: uint32(2*len(s.streams) + 1), body: r.body, unsent: r.body}
	s.streams = append(s.streams, st)
	fields := r.headers()
	if s.library {
		fields = append(fields, libraryAgent...)
	}
	if s.oneIn(8) {
		fields = append(fields, oneOf(s.random, []string{"grpc-timeout", "1m"}, []string{"content-length", "9"})...)
	}
	s.headers(st.id, end, fields...)
	return st
}

// headers adds pairs of names and values, in one frame or in two.
func (s *script) headers(id uint32, end bool, fields ...string) {
	block := bytes.NewBuffer(encodeHeaders(fields))
	first := block.Len()
	if s.oneIn(10) {
		first = s.random.IntN(first)
	}
	fragment := block.Next(first)
	_ = s.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: fragment, EndStream: end, EndHeaders: block.Len() == 0})
	if block.Len() > 0 {
		_ = s.framer.WriteContinuation(id, true, block.Bytes())
	}
}

// data adds the next n bytes of a stream's message. After its last byte, the message begins again.
func (s *script) data(st *stream, n int, end bool) {
	var padding []byte
	if s.oneIn(8) {
		padding = make([]byte, s.random.IntN(20))
	}
	for more := true; more; {
		piece := min(n, maxFrame-1-len(padding))
		n -= piece
		more = n > 0
		_ = s.framer.WriteDataPadded(st.id, end && !more, st.unsent[:piece], padding)
		st.unsent = st.unsent[piece:]
	}
	if len(st.unsent) == 0 {
		st.unsent = st.body
	}
}
