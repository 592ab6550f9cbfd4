package httpserver

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Instant lets all tests with a notifier pass through serveInstant.
func (b *notifier) Instant(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/echo") }

// eager answers with the path and whether it may wait. It calls its function at /pause.
type eager func()

func (eager) Instant(r *http.Request) bool { return r.URL.Path != "/slow" }

func (e eager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ours := w.(*response)
	switch {
	case r.URL.Path == "/decline" && !ours.MayWait():
		ours.Decline()
		return
	case r.URL.Path == "/pause":
		e()
	}
	fmt.Fprint(w, r.URL.Path, " ", ours.MayWait())
}

// inStep returns a connection whose requests are instant. No deadline ends a wait for one of them.
func inStep(t *testing.T, e eager) (*rig, *client) {
	g := newRigParkingAfter(t, e, Options{IdleTimeout: time.Hour}, time.Hour)
	c := g.dial()
	for _, want := range []string{"/ true", "/ true", "/ false", "/ false"} {
		c.send(get("/"))
		c.hears(want)
	}
	return g, c
}

func TestOtherRequestsBetweenInstantOnes(t *testing.T) {
	g, c := inStep(t, nil)
	for _, step := range [][]string{
		{put("/a"), "/a true"},
		{get("/decline"), "/decline true"},
		{get("/a") + get("/b"), "/a false", "/b true"},
		{get("/a") + get("/b")[:9], "/a false"},
		{get("/b")[9:], "/b true"},
		{get("/slow"), "/slow true"},
		{get("/a"), "/a true"},
		{get("/a"), "/a false"},
	} {
		c.send(step[0])
		for _, want := range step[1:] {
			c.hears(want)
		}
	}
	g.eventually("it is idle", func() bool { return g.in(idle) == 1 })
	g.stop(time.Hour)
	c.ends()
}

// Go's poller reports all that has come during a handler as one event.
func TestWhatComesDuringAnInstantRequest(t *testing.T) {
	for _, requests := range []int{0, 1, 2 * readBufferSize / len(get("/a"))} {
		pause := make(chan bool)
		_, c := inStep(t, func() { <-pause; <-pause })
		c.send(get("/pause"))
		pause <- true
		c.send(strings.Repeat(get("/a"), requests))
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		pause <- true
		c.hears("/pause false")
		for range requests {
			if resp := c.head(); resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
				t.Fatal(resp.Status)
			}
		}
		c.ends()
	}
}
