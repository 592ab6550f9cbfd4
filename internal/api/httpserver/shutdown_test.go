package httpserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"pando/test/harness/timing"
)

// Connections that ask for nothing are closed at once, in whatever way they ask for nothing.
func TestShutdownClosesWhatIsIdle(t *testing.T) {
	g := newRigParkingAfter(t, nil, Options{}, patience) // served stays idle
	fresh, served, half, rested := g.dial(), g.dial(), g.dial(), g.dial()
	served.send(get("/echo"))
	served.hears("GET /echo ")
	half.send(get("/echo") + "GET /echo HTTP/1.1\r\n")
	half.hears("GET /echo ")
	rested.send(get("/wait"))
	resp := rested.head()
	g.eventually("its answer is parked", func() bool { return g.parked() == 1 }) // notified before, it would be idle
	g.notifier.notify("", "now")
	_, _ = io.ReadAll(resp.Body)
	g.eventually("it is parked", func() bool { return g.parked() == 1 })
	g.eventually("all are there", func() bool { return g.open.Load() == 4 })
	g.stop(patience)
	for _, c := range []*client{fresh, served, half, rested} {
		c.ends()
	}
}

// Answers that are under way are given, and say that they are the last; no other request is.
func TestShutdownWaitsForAnswers(t *testing.T) {
	began, proceed := make(chan struct{}), make(chan struct{})
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(began) // a second request panics
		<-proceed
		_, _ = io.WriteString(w, "answer")
	}), Options{})
	c := g.dial()
	c.send(get("/") + get("/"))
	<-began
	stopped := make(chan struct{})
	go func() { defer close(stopped); g.stop(patience) }()
	g.eventually("it stops", g.front.stopping.Load)
	close(proceed)
	resp := c.head()
	if b, err := io.ReadAll(resp.Body); string(b) != "answer" || err != nil || !resp.Close {
		t.Errorf("%q, %v, close %v", b, err, resp.Close)
	}
	c.ends()
	<-stopped
}

// A response that is parked when the server stops may still complete, and its connection ends with it. One that does not is cut.
func TestShutdownWithParkedAnswers(t *testing.T) {
	t.Parallel()
	g := newRig(t, nil, Options{})
	notified, cut, stream := g.dial(), g.dial(), g.dial()
	notified.send(get("/wait/notified"))
	answer := notified.head()
	cut.send(get("/wait/cut") + get("/echo"))
	cut.head()
	stream.send(get("/stream"))
	stream.head()
	g.eventually("they are parked", func() bool { return g.parked() == 3 })
	stopped := make(chan struct{})
	grace, endGrace := context.WithCancel(t.Context())
	go func() { defer close(stopped); g.stopBy(grace) }()
	g.eventually("it stops", g.front.stopping.Load)
	g.notifier.notify("/wait/notified", "last")
	if b, err := io.ReadAll(answer.Body); string(b) != "last\n" || err != nil {
		t.Errorf("%q, %v", b, err)
	}
	notified.ends()
	endGrace()
	<-stopped
	for _, c := range []*client{cut, stream} {
		if b, err := io.ReadAll(c.r); len(b) > 0 || err != nil && !isReset(err) {
			t.Errorf("%q, %v", b, err)
		}
	}
}

// A connection that is parked just after Shutdown has looked at it does not stay, with a response or without.
func TestNothingIsParkedBehindShutdown(t *testing.T) {
	for _, path := range []string{"/wait", "/echo"} {
		inside, proceed := make(chan *response), make(chan struct{})
		var b *notifier
		g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			inside <- w.(*response)
			<-proceed
			b.ServeHTTP(w, r)
		}), Options{})
		b = newNotifier(t)
		g.notifier = b
		c := g.dial()
		c.send(get(path))
		<-inside
		g.front.stopping.Store(path == "/echo")
		g.front.forceClosing.Store(path == "/wait")
		close(proceed)
		c.head()
		g.eventually("it is closed", func() bool { return g.open.Load() == 0 })
		g.front.stopping.Store(false)
		g.front.forceClosing.Store(false)
	}
	g := newRig(t, nil, Options{HeaderTimeout: 2 * patience})
	c := g.dial()
	g.eventually("it is idle", func() bool { return g.in(idle) == 1 })
	g.front.stopping.Store(true)
	c.send("GET /e") // is no request yet
	c.ends()
	g.front.stopping.Store(false)
	c = g.dial()
	c.send(get("/wait"))
	resp := c.head()
	g.eventually("it is parked", func() bool { return g.parked() == 1 })
	only := g.only()
	if !only.state.CompareAndSwap(parked, busy) {
		t.Fatal("it is not parked")
	}
	only.pending.end()
	only.pending = nil
	g.front.stopping.Store(true)
	only.parkUntilRequest() // between the last look of writePending and being parked
	if b, err := io.ReadAll(resp.Body); len(b) > 0 || err == nil {
		t.Errorf("%q, %v", b, err)
	}
	g.front.stopping.Store(false)
}

// A server that was stopped before it served closes the listener all the same.
func TestServeAfterShutdown(t *testing.T) {
	g := newRig(t, nil, Options{})
	g.stop(0)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := g.front.Serve(l); err != http.ErrServerClosed {
		t.Error(err)
	}
	if _, err := l.Accept(); err == nil {
		t.Error("the listener is still open")
	}
}

// Clients that send too slowly are cut: heads from their first byte, bodies, and connections that send nothing at first.
func TestTimeouts(t *testing.T) {
	for name, sent := range map[string]string{
		"nothing":       "",
		"half a head":   "GET /echo HTTP/1.1\r\n",
		"half a body":   "PUT /echo HTTP/1.1\r\nHost: h\r\nContent-Length: 10\r\n\r\nhalf",
		"a second head": get("/echo") + "GET /ec",
		"behind a wait": get("/wait") + "GET /ec",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timing.Outrun(t, 300*time.Millisecond, func(timer *timing.Timer) error {
				g := newRig(t, nil, Options{HeaderTimeout: timer.Length, BodyTimeout: timer.Length})
				began := time.Now() // its time may begin before dial returns
				c := g.dial()
				if _, err := io.WriteString(c, sent); err != nil {
					return err
				}
				if strings.Contains(sent, "\r\n\r\nGET") { // the first request is whole
					resp, err := http.ReadResponse(c.r, nil)
					if err != nil {
						return err
					}
					g.notifier.notify("", "now")
					if body, err := io.ReadAll(resp.Body); err != nil || len(body) == 0 {
						t.Errorf("the first answer is %q, %v", body, err)
					}
				}
				c.ends()
				if took := time.Since(began); took < timer.Length {
					t.Error("cut after", took)
				}
				return nil
			})
		})
	}
}

// A long body waits while others have all the memory. If it waits in vain, its client still gets a response.
func TestLongBodyWaitsForMemory(t *testing.T) {
	t.Parallel()
	put := "PUT / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 30000\r\n\r\n" + strings.Repeat("v", 30000)
	tell := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "%T", r.Body) })
	timing.Outrun(t, 300*time.Millisecond, func(timer *timing.Timer) error {
		g := newRig(t, tell, Options{BodyTimeout: timer.Length})
		g.front.mu.Lock() // orders the change before the first connection
		g.front.longBodies = make(chan struct{}, 1)
		g.front.mu.Unlock()
		g.front.longBodies <- struct{}{}
		served, refused := g.dial(), g.dial()
		served.send(put)
		timing.Hold(timer.Length / 10)
		<-g.front.longBodies
		first, _ := io.ReadAll(served) // a failure shows in the text
		g.front.longBodies <- struct{}{}
		refused.send(put)
		second, err := io.ReadAll(refused)
		if err != nil || !strings.HasSuffix(string(first), "httpserver.body") || !strings.HasSuffix(string(second), "DroppedBody") {
			return fmt.Errorf("after a short wait: %q; after a long wait: %q, %v", first, second, err)
		}
		return nil
	})
}

// An upload that pauses lets other long bodies pass, and can still be completed.
func TestPausedLongBodyKeepsNobodyWaiting(t *testing.T) {
	t.Parallel()
	put := "PUT / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 30000\r\n\r\n" + strings.Repeat("v", 30000)
	var g *rig
	g = newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a failure shows in the count
		fmt.Fprintf(w, "%d bytes, %d place", strings.Count(string(body), "v"), len(g.front.longBodies))
	}), Options{BodyTimeout: time.Minute})
	g.front.mu.Lock() // orders the change before the first connection
	g.front.longBodies = make(chan struct{}, 1)
	g.front.mu.Unlock()
	paused, other := g.dial(), g.dial()
	paused.send(put[:10000])
	g.eventually("the upload has the place", func() bool { return len(g.front.longBodies) == 1 })
	other.send(put)
	first, _ := io.ReadAll(other) // a failure shows in the text
	paused.send(put[10000:])
	second, _ := io.ReadAll(paused)
	for _, response := range []string{string(first), string(second)} {
		if !strings.HasSuffix(response, "30000 bytes, 1 place") {
			t.Errorf("the response is %q", response)
		}
	}
}

func TestUnreadLongResponseKeepsNobodyWaiting(t *testing.T) {
	t.Parallel()
	const size = 8 << 20
	put := "PUT / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 30000\r\n\r\n" + strings.Repeat("v", 30000)
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Hour))
		_, _ = w.Write(make([]byte, size)) // a failure shows in the count
	}), Options{BodyTimeout: time.Minute})
	c := g.dial()
	c.send(put)
	if _, err := c.Read(make([]byte, 1)); err != nil || len(g.front.longBodies) > 0 {
		t.Errorf("the response has begun: %v, and %d places are taken", err, len(g.front.longBodies))
	}
	if n, err := io.Copy(io.Discard, c); n < size {
		t.Errorf("the response ends after %d bytes: %v", n, err)
	}
}

// A connection that asks for nothing is closed after IdleTimeout, parked or not; one that waits for an event is not, and
// neither is one that asks from time to time. No deadline is left over from before.
func TestIdleConnections(t *testing.T) {
	t.Parallel()
	timing.Outrun(t, time.Second, func(timer *timing.Timer) error { return idleConnections(t, timer) })
}

func idleConnections(t *testing.T, idle *timing.Timer) error {
	g := newRig(t, nil, Options{IdleTimeout: idle.Length, HeaderTimeout: idle.Length})
	defer g.stop(0)
	waits, asks, silent := g.dial(), g.dial(), g.dial()
	answer, waitErr := waits.ask("/wait")
	rested, silentErr := silent.ask("/wait/silent")
	if err := errors.Join(waitErr, silentErr); err != nil {
		return err
	}
	began := time.Now() // the connection is idle from some moment after this
	g.notifier.notify("/wait/silent", "now")
	if _, err := io.ReadAll(rested.Body); err != nil {
		t.Fatal(err)
	}
	closed := make(chan time.Duration, 1)
	go func() {
		_, _ = silent.r.ReadByte()
		closed <- time.Since(began)
	}()
	for range 6 { // longer than any deadline
		timing.Hold(idle.Length / 4)
		if err := idle.Restart(asks.echo); err != nil {
			<-closed
			return err
		}
	}
	if took := <-closed; took < idle.Length {
		t.Errorf("closed after %v", took)
	}
	g.notifier.notify("", "now")
	if b, err := io.ReadAll(answer.Body); string(b) != "now\n" || err != nil {
		t.Errorf("%q, %v", b, err)
	}
	if err := waits.echo(); err != nil {
		return err
	}
	g.eventually("all are closed", func() bool { return g.open.Load() == 0 })
	if _, err := waits.r.ReadByte(); err == nil || os.IsTimeout(err) {
		t.Error(err)
	}
	return nil
}

// Wait does not return while wake has taken a connection and not yet given it to the workers.
func TestWaitOutlastsAWaker(t *testing.T) {
	g := newRig(t, nil, Options{})
	c := g.dial()
	c.send(get("/wait"))
	c.head()
	var woken *conn
	g.eventually("the first half of wake", func() bool {
		woken = g.front.openConns()[0]
		return woken.state.CompareAndSwap(parked, busy)
	})
	stopped := make(chan struct{})
	go func() { defer close(stopped); g.stop(0) }() // it checks that no connection is left
	<-g.front.life.Done()
	timing.Hold(50 * time.Millisecond) // the waker is not scheduled
	woken.enqueue()
	<-stopped
}
