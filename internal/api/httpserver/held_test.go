package httpserver

import (
	"context"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// holding has h answer later what can be held, which is everything but a GET.
func holding(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ours, ok := w.(*response)
		if !ok || r.Method == http.MethodGet {
			h.ServeHTTP(w, r)
			return
		}
		var ready atomic.Bool
		wake := ours.Waker()
		ours.Hold(func(w http.ResponseWriter) bool {
			if !ready.Load() {
				return false
			}
			h.ServeHTTP(w, r)
			return true
		})
		go func() {
			wake() // too early
			ready.Store(true)
			wake()
		}()
	})
}

// newHoldingRig is a rig whose poller calls the handler of all that it may: h, or a notifier, that holds its responses.
func newHoldingRig(t testing.TB, h http.Handler, after time.Duration) *rig {
	var n *notifier
	if h == nil {
		n = newNotifier(t)
		h = n
	}
	g := newRigParkingAfter(t, holding(h), Options{Brief: func(*http.Request) bool { return true }}, after)
	g.notifier = n
	return g
}

// put is a plain request with a body.
func put(target string) string {
	return "PUT " + target + " HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nvalue"
}

// behindAWrite is a connection that the poller listens to, because a write has been answered on it.
func (g *rig) behindAWrite(target, answer string) *client {
	g.t.Helper()
	c := g.dial()
	c.send(put(target))
	c.hears(answer)
	g.eventually("it is parked", func() bool { return g.parked() == 1 })
	return c
}

// TestBriefAnswersAreThoseOfNetHTTP: whatever a handler does that the poller calls, at once or when its response was held,
// the same bytes come as with net/http.
func TestBriefAnswersAreThoseOfNetHTTP(t *testing.T) {
	for name, rig := range map[string]*rig{
		"held":    newHoldingRig(t, http.HandlerFunc(handle), parkAfter),
		"at once": newRigParkingAfter(t, http.HandlerFunc(handle), Options{Brief: func(*http.Request) bool { return true }}, time.Millisecond),
	} {
		alone := rig.alone(http.HandlerFunc(handle))
		for path := range answers {
			if name == "held" && path == "/deadline" {
				continue // it limits how long a client may take, which a short answer does not wait for
			}
			for _, method := range []string{"HEAD", "PUT", "POST", "DELETE", "OPTIONS"} {
				for _, fields := range []string{"", "Connection: close\r\n"} {
					request := method + " " + path + " HTTP/1.1\r\nHost: h\r\n" + fields + "\r\n"
					c := rig.behindAWrite("/nothing", "")
					ours, theirs := c.converse(request, closing), conversation(t, alone, request, closing)
					c.Close()
					if !slices.Equal(ours, theirs) {
						t.Errorf("%s, %s %s:\nhere        %.600q\nin net/http %.600q", name, method, path, ours, theirs)
					}
					rig.eventually("it is gone", func() bool { return rig.open.Load() == 0 })
				}
			}
		}
	}
}

// TestWritesNeedNoGoroutines: while many responses are held, there are no more goroutines than before.
func TestWritesNeedNoGoroutines(t *testing.T) {
	const count = 50
	held := make(chan func(), count) // their wakers
	var ready atomic.Bool
	g := newRigParkingAfter(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ours := w.(*response)
		if ours.MayWait() {
			return
		}
		ours.Hold(func(w http.ResponseWriter) bool {
			if !ready.Load() {
				return false
			}
			_, err := io.WriteString(w, r.URL.Path)
			return err == nil
		})
		held <- ours.Waker()
	}), Options{Brief: func(*http.Request) bool { return true }}, time.Millisecond)
	var clients []*client
	for range count {
		c := g.dial()
		c.send(get("/"))
		c.hears("")
		clients = append(clients, c)
	}
	g.eventually("all are parked", func() bool { return g.parked() == count })
	for _, c := range clients {
		c.send(put("/held"))
	}
	g.eventually("all are held", func() bool { return len(held) == count && g.parked() == count })
	g.eventually("their goroutines have ended", g.hasOnlyItsOwnGoroutines)
	ready.Store(true)
	for range count {
		(<-held)()
	}
	for _, c := range clients {
		c.hears("/held")
	}
}

// TestBriefRequestsInPieces: what has not come whole is waited for elsewhere, and the poller goes on.
func TestBriefRequestsInPieces(t *testing.T) {
	g := newHoldingRig(t, nil, parkAfter)
	c := g.dial()
	c.send(put("/echo"))
	c.hears("PUT /echo value")
	for cut := range put("/echo") {
		g.eventually("it is parked", func() bool { return g.parked() == 1 })
		c.send(put("/echo")[:cut])
		g.eventually("it has begun", func() bool { return cut == 0 || g.in(idle) == 1 || g.in(busy) == 1 })
		c.send(put("/echo")[cut:] + put("/echo/next"))
		c.hears("PUT /echo value")
		c.hears("PUT /echo/next value")
	}
}

// TestHeldResponsesAtTheEnd: a shutdown waits for those that come, and no longer than it may for others. A client that goes
// away is forgotten.
func TestHeldResponsesAtTheEnd(t *testing.T) {
	answers := make(chan func(), 2)
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ours := w.(*response)
		var ready atomic.Bool
		wake := ours.Waker()
		ours.Hold(func(w http.ResponseWriter) bool {
			if !ready.Load() {
				return false
			}
			_, err := io.WriteString(w, "late")
			return err == nil
		})
		answers <- func() { ready.Store(true); wake() }
	}), Options{})
	served, left := g.dial(), g.dial()
	served.send(put("/"))
	answer := <-answers
	left.send(put("/"))
	never := <-answers
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.stop(patience)
	}()
	g.eventually("it stops", g.front.stopping.Load)
	answer()
	resp := served.head()
	if b, err := io.ReadAll(resp.Body); string(b) != "late" || err != nil || !resp.Close {
		t.Errorf("%q, %v, closes: %v", b, err, resp.Close)
	}
	_ = left.SetLinger(0)
	left.Close()
	never() // or nobody would notice
	<-done
}

// TestAHeldPanic: it closes the connection, as any other.
func TestAHeldPanic(t *testing.T) {
	g := newHoldingRig(t, nil, parkAfter)
	c := g.dial()
	c.send(put("/panics"))
	c.ends()
	other := g.behindAWrite("/echo", "PUT /echo value")
	other.send(put("/panics") + strings.Repeat(get("/"), 3))
	other.ends()
}

// TestDeclinedRequests: a request that the poller's handler declines is served whole and in order,
// and the poller goes on while it waits.
func TestDeclinedRequests(t *testing.T) {
	var declined atomic.Int32
	waiting, release := context.WithCancel(t.Context())
	echo := newNotifier(t)
	g := newRigParkingAfter(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ours := w.(*response); r.URL.Path == "/echo/waits" {
			if !ours.MayWait() {
				_, _ = io.Copy(w, r.Body) // none of it counts
				declined.Add(1)
				ours.Decline()
				return
			}
			<-waiting.Done()
		}
		echo.ServeHTTP(w, r)
	}), Options{Brief: func(*http.Request) bool { return true }}, time.Millisecond)
	c := g.behindAWrite("/echo", "PUT /echo value")
	c.send(put("/echo/waits") + put("/echo/next"))
	g.eventually("it is declined", func() bool { return declined.Load() == 1 })
	other := g.behindAWrite("/echo", "PUT /echo value")
	other.send(put("/echo/other"))
	other.hears("PUT /echo/other value")
	release()
	c.hears("PUT /echo/waits value")
	c.hears("PUT /echo/next value")
}

// TestHeldResponsesWaitForNobody: neither long held responses nor parked ones keep a short held
// response from being written, even if there are more of them than workers.
func TestHeldResponsesWaitForNobody(t *testing.T) {
	for _, path := range []string{"/long", "/waiting", "/parked"} {
		t.Run(path[1:], func(t *testing.T) {
			var pausing atomic.Int64
			release := make(chan struct{})
			defer close(release)
			pause := func() bool {
				pausing.Add(1)
				<-release
				return true
			}
			g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				ours := w.(*response)
				switch r.URL.Path {
				case "/long":
					ours.Hold(func(w http.ResponseWriter) bool {
						_, _ = w.Write(make([]byte, flushSize))
						return pause()
					})
				case "/waiting":
					ours.Hold(func(http.ResponseWriter) bool {
						ours.WillWait()
						return pause()
					})
				case "/parked":
					ours.Park(func(w http.ResponseWriter) bool {
						return w.(*response).worker != nil && pause()
					}, func() {})
				default:
					ours.Hold(func(http.ResponseWriter) bool { return true })
				}
				ours.Waker()()
			}), Options{})
			count := int64(runtime.GOMAXPROCS(0))
			for range count + 1 {
				g.dial().send(put(path))
			}
			g.eventually("they pause", func() bool { return pausing.Load() >= count })
			c := g.dial()
			c.send(put("/short"))
			c.hears("")
		})
	}
}

// TestAnAnswerAtOnceKeepsTheConnection: the read deadline of a parked connection has passed, and
// must not close it after the poller's handler has answered, as it does for a refused write.
func TestAnAnswerAtOnceKeepsTheConnection(t *testing.T) {
	all := Options{Brief: func(*http.Request) bool { return true }}
	g := newRigParkingAfter(t, newNotifier(t), all, time.Millisecond)
	c := g.behindAWrite("/echo", "PUT /echo value")
	for range 3 {
		c.send(put("/echo"))
		c.hears("PUT /echo value")
		g.eventually("it is parked again", func() bool { return g.parked() == 1 })
	}
}

// TestHeldIsCalled: Options.Held follows each Hold, in a goroutine and in the poller.
func TestHeldIsCalled(t *testing.T) {
	wakers := make(chan func(), 1)
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(*response).Hold(func(http.ResponseWriter) bool { return true })
		wakers <- w.(*response).Waker()
	}), Options{Brief: func(*http.Request) bool { return true }, Held: func() {
		select {
		case wake := <-wakers:
			wake()
		default:
		}
	}})
	c := g.behindAWrite("/", "")
	c.send(put("/"))
	c.hears("")
}

// TestALateReactionSparesAHeldResponse: a former owner may react to what it saw before the request
// came. The response is still written, although the client sends nothing more and the server stops.
func TestALateReactionSparesAHeldResponse(t *testing.T) {
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(*response).Hold(func(http.ResponseWriter) bool { return true })
	}), Options{})
	c := g.dial()
	c.send(put("/"))
	_ = c.CloseWrite()
	g.eventually("it is held", func() bool {
		return g.parked() == 1 && g.only().heard.Load()&hasLeft != 0
	})
	held := g.only()
	g.front.stopping.Store(true)
	held.react(func() { t.Error("it reads the next request") })
	held.wake()
	c.hears("")
}
