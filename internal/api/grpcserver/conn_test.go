package grpcserver

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"

	"golang.org/x/net/http2"

	"pando/internal/security/budget"
)

// recorded is a connection whose client has sent some bytes. They arrive in pieces of one size.
type recorded struct {
	net.Conn
	sent  io.Reader
	piece int
}

func (r recorded) Read(p []byte) (int, error) { return r.sent.Read(p[:min(len(p), r.piece)]) }

// replay reads frames through a conn, so many bytes at a time.
func replay(t *testing.T, b *budget.Budget, frames []byte, piece int) (c *conn, read []byte) {
	pipe, _ := net.Pipe()
	o := Options{Budget: b, MessageBytes: 1 << 20, Oversized: func(string, int64) {}}
	s := &Server{options: o, life: t.Context()}
	c = s.newConn(recorded{pipe, bytes.NewReader(append([]byte(http2.ClientPreface), frames...)), piece})
	for p := make([]byte, 32<<10); ; {
		n, err := c.Read(p)
		if read = append(read, p[:n]...); err != nil {
			return c, read
		}
	}
}

// threeStreams has a complete request and the start of another on each stream, and resets the last.
func threeStreams() []byte {
	var sent bytes.Buffer
	f := http2.NewFramer(&sent, nil)
	message := func(announced uint32, n int) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, announced), bytes.Repeat([]byte{7}, n)...)
	}
	for _, id := range []uint32{1, 3, 5} {
		_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: []byte("head")})
		_ = f.WriteDataPadded(id, false, message(5000, 5000), make([]byte, 13))
		_ = f.WriteData(id, false, nil)
		_ = f.WriteData(id, false, append(message(0, 0), message(100_000, 10)...))
	}
	_ = f.WriteRSTStream(5, http2.ErrCodeCancel)
	return sent.Bytes()
}

func TestUnfinishedRequestsAreChargedHoweverTheyAreCut(t *testing.T) {
	for piece := 1; piece < 40; piece++ {
		b := budget.New(budget.Options{})
		_, read := replay(t, b, threeStreams(), piece)
		if used := b.Usage().Used.Memory; used != 200_000 || !bytes.HasSuffix(read, threeStreams()) {
			t.Errorf("in pieces of %d: %d bytes are charged, or the frames have changed", piece, used)
		}
	}
}

func TestARefusedRequestIsReplacedOrItsConnectionCut(t *testing.T) {
	for piece, replaced := range map[int]bool{1 << 20: true, 1: false} {
		b := budget.New(budget.Options{Memory: 1, Process: 1})
		_, read := replay(t, b, threeStreams(), piece)
		found := bytes.Contains(read, append(refusedMessage[:], 7))
		if cut := b.Usage().Cut > 0; found != replaced || cut == replaced {
			t.Errorf("in pieces of %d: replaced %t, cut %t", piece, found, cut)
		}
	}
}

func TestRequestThatBeginsAFrameIsReplacedHoweverItIsCut(t *testing.T) {
	var sent bytes.Buffer
	f := http2.NewFramer(&sent, nil)
	_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte("head")})
	_ = f.WriteData(1, false, append(binary.BigEndian.AppendUint32([]byte{0}, 100_000), 7, 7))
	for piece := 1; piece < 60; piece++ {
		b := budget.New(budget.Options{Memory: 1, Process: 1})
		_, read := replay(t, b, sent.Bytes(), piece)
		if b.Usage().Cut > 0 || !bytes.HasSuffix(read, append(refusedMessage[:], 7)) {
			t.Errorf("in pieces of %d: %d connections were cut, and gRPC read %v", piece, b.Usage().Cut, read)
		}
	}
}

func TestClientThatIgnoresFlowControlIsCut(t *testing.T) {
	frame := append([]byte{0, 0x40, 0, 0, 0, 0, 0, 0, 1}, make([]byte, 16<<10)...)
	for _, waitsForUpdates := range []bool{true, false} {
		b := budget.New(budget.Options{})
		c, _ := replay(t, b, nil, 100)
		pipe, _ := net.Pipe()
		pipe.Close() // so that writes do not block
		for range 3 {
			for range connWindow / (16 << 10) {
				c.Conn = recorded{pipe, bytes.NewReader(frame), len(frame)}
				_, _ = c.Read(frame)
			}
			if waitsForUpdates {
				_ = http2.NewFramer(c, nil).WriteWindowUpdate(0, connWindow)
			}
		}
		if cut := b.Usage().Cut > 0; cut == waitsForUpdates {
			t.Errorf("waits for window updates: %t, cut: %t", waitsForUpdates, cut)
		}
	}
}

// FuzzFrames: no bytes panic, or keep a part of the budget beyond their connection.
func FuzzFrames(f *testing.F) {
	f.Add(threeStreams(), uint8(8))
	f.Add([]byte{0, 0, 1, 0, 8, 0, 0, 0, 1, 255, 1}, uint8(0))                                    // more padding than frame
	f.Add([]byte{0, 0, 0, 1, 0, 0, 0, 0, 1, 0, 0, 5, 0, 0, 0, 0, 0, 1, 0, 1, 0, 0, 0}, uint8(99)) // a message of 16 MiB
	f.Fuzz(func(t *testing.T, frames []byte, piece uint8) {
		b := budget.New(budget.Options{Memory: 200_000})
		c, _ := replay(t, b, frames, 1+int(piece))
		_ = c.countStream(true)
		c.Close()
		if used := b.Usage().Used; used != (budget.Amounts{}) {
			t.Errorf("%+v", used)
		}
	})
}
