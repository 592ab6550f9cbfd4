package grpcserver

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"pando/internal/security/budget"
	"pando/internal/wait"
	"pando/test/harness/must"
	"pando/test/harness/timing"
)

// link is a conn of which the test plays both gRPC and the client. It runs in virtual time.
type link struct {
	*conn
	t      *testing.T
	budget *budget.Budget
	client net.Conn
	sent   bytes.Buffer
	framer *http2.Framer // writes to sent
}

func newLink(t *testing.T) *link {
	l := &link{t: t, budget: budget.New(budget.Options{})}
	own, client := net.Pipe()
	s := &Server{options: Options{Budget: l.budget}, life: t.Context()}
	l.conn, l.client, l.framer = s.newConn(recorded{own, &l.sent, 1 << 20}), client, http2.NewFramer(&l.sent, nil)
	l.sent.WriteString(http2.ClientPreface)
	return l
}

// startWrite begins to write a frame of so many bytes. The client reads it when finish is called.
func (l *link) startWrite(stream uint32, size int) (finish func()) {
	var frame bytes.Buffer
	must.Succeed(l.t, http2.NewFramer(&frame, nil).WriteData(stream, false, make([]byte, size-len(l.out.head))))
	go func() { _, _ = l.Write(frame.Bytes()) }()
	synctest.Wait()
	return func() {
		must.Return(l.t)(l.client.Read(make([]byte, size)))
		synctest.Wait()
	}
}

func (l *link) read() { must.Return(l.t)(l.Read(make([]byte, 32<<10))) }

func (l *link) call(id uint32) {
	must.Succeed(l.t, l.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: []byte("head")}))
}

func TestReadingStopsUntilTheQueueIsEmpty(t *testing.T) {
	for name, lastWrite := range map[string]int{"a short write": 100, "a full buffer and then nothing": writeBuffer} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t)
				for i := range uint32(2 * maxCostly) {
					l.call(2*i + 1)
				}
				finish := l.startWrite(1, writeBuffer)
				l.read()
				resumed := make(chan struct{})
				go func() {
					l.read()
					close(resumed)
				}()
				for _, size := range []int{writeBuffer, lastWrite} {
					finish()
					finish = l.startWrite(1, size)
					timing.Hold(time.Minute)
					if wait.Closed(resumed) {
						t.Error("the reading has continued for a slow client")
					}
				}
				finish()
				<-resumed
			})
		})
	}
}

// A download keeps the queue from ever being empty. The client's other calls must not notice that.
func TestCallsContinueBesideADownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t)
		finish := l.startWrite(1, writeBuffer)
		for id := uint32(3); id < 6*maxResets; id += 2 {
			l.call(id)
			l.read()
			must.Succeed(t, l.countStream(false))
			finish()
			finish = l.startWrite(id, writeBuffer)
			must.Succeed(t, l.framer.WriteRSTStream(id, http2.ErrCodeCancel))
			l.read()
		}
		finish()
	})
}

// A client that does not read, and keeps cancelling calls, must not use up the streams of other clients.
// The reading continues, because the client may wait for that before it reads itself.
func TestCancelledCallsLimitOnlyTheirConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t)
		l.startWrite(1<<31-1, 100)() // says nothing about the streams below
		finish := l.startWrite(1, writeBuffer)
		for i := range uint32(2 * maxResets) {
			l.call(2*i + 3)
			l.read()
			if err := l.countStream(false); (err != nil) != (i >= maxResets) {
				t.Fatalf("call %d: %v", i, err)
			}
			must.Succeed(t, l.framer.WriteRSTStream(2*i+3, http2.ErrCodeCancel))
			l.read()
		}
		if n := l.budget.Usage().Used.Streams; n != maxResets {
			t.Errorf("%d streams count in the budget", n)
		}
		finish()
		l.startWrite(1, 100)()
		if n := l.budget.Usage().Used.Streams; n != 0 {
			t.Errorf("%d streams count although the queue is empty", n)
		}
	})
}

// A client may give up all its waiting calls at once, however many they are. Its next call is served.
func TestBurstOfCancellationsRefusesNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const next = 8*maxResets + 1
		l := newLink(t)
		finish := l.startWrite(1, writeBuffer)
		defer finish()
		for id := uint32(3); id < next; id += 2 {
			l.call(id)
			l.read()
			must.Succeed(t, l.countStream(false))
		}
		for id := uint32(3); id < next; id += 2 {
			must.Succeed(t, l.framer.WriteRSTStream(id, http2.ErrCodeCancel))
			l.read()
		}
		l.call(next)
		l.read()
		must.Succeed(t, l.countStream(false))
	})
}

// A client may cancel all its watches during a download.
func TestCancelledWatchesRefuseNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const last = 4*maxResets + 1
		l := newLink(t)
		for id := uint32(1); id <= last; id += 2 {
			l.call(id)
			l.read()
			must.Succeed(t, l.countStream(false))
			l.startWrite(id, 100)()
		}
		finish := l.startWrite(last, writeBuffer)
		for id := uint32(1); id < last; id += 2 {
			must.Succeed(t, l.framer.WriteRSTStream(id, http2.ErrCodeCancel))
			l.read()
		}
		l.call(last + 2)
		l.read()
		must.Succeed(t, l.countStream(false))
		finish()
	})
}

// Calls with large metadata must not stop the reading, because gRPC 1.83's client stops reading when its
// own frames pile up. The metadata stays charged until a later stream's frame shows that the replies have left.
func TestLargeMetadataIsChargedWhileItsReplyIsQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls, size = 2 * maxCostly, 2 * freeMetadata
		l := newLink(t)
		client := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: l.LocalAddr()})
		header := metadata.Pairs("content-type", "application/grpc", "token", strings.Repeat("x", size))
		finish := l.startWrite(1, writeBuffer)
		for i := range uint32(calls) {
			l.call(2*i + 3)
			l.read()
			ctx, end := context.WithCancel(client)
			must.Return(t)(chargeStream(ctx, &tap.Info{Header: header}))
			end()
			if !l.backlog.hasRoom() {
				t.Errorf("the reading stops after %d calls", i+1)
				break
			}
		}
		synctest.Wait()
		if n := l.budget.Usage().Used.Memory; n < calls*size {
			t.Errorf("only %d bytes are charged while the replies are queued", n)
		}
		finish()
		l.call(2*calls + 3)
		l.read()
		defer l.startWrite(2*calls+3, writeBuffer)()
		if n := l.budget.Usage().Used.Memory; n != 0 {
			t.Errorf("%d bytes are charged after the replies have left", n)
		}
	})
}
