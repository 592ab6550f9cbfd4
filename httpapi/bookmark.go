package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"pando/eventhistory"
	"pando/store"
)

// bookmarks are what a watch with additions has beside its events. A bookmark is a line that says how far the watch has
// come: its client goes on from the next index, however little happens to its keys. All methods but newBookmarks take nil
// for a watch as etcd has them.
type bookmarks struct {
	*additions
	// timer wakes an answer that is parked; nil where a goroutine waits.
	timer   *time.Timer
	end     time.Time    // when the answer ends; zero: never
	beat    time.Time    // when it has been silent for too long; zero: never
	cleared *store.Error // to be told first: the history does not reach back to what the client has seen
}

func newBookmarks(a *additions, wake func()) *bookmarks {
	m := &bookmarks{additions: a}
	now := time.Now()
	if a.ends {
		m.end = now.Add(a.timeout)
	}
	m.delayHeartbeat(now)
	if at := m.due(); wake != nil && !at.IsZero() {
		m.timer = time.AfterFunc(time.Until(at), wake)
	}
	return m
}

func (m *bookmarks) stop() {
	if m != nil && m.timer != nil {
		m.timer.Stop()
	}
}

// delayHeartbeat begins to wait for the next heartbeat anew.
func (m *bookmarks) delayHeartbeat(now time.Time) {
	if m.heartbeat > 0 {
		m.beat = now.Add(m.heartbeat)
	}
}

// due is when the next bookmark is, zero if there is none to come.
func (m *bookmarks) due() time.Time {
	if m.end.IsZero() || !m.beat.IsZero() && m.beat.Before(m.end) {
		return m.beat
	}
	return m.end
}

// waitContext returns ctx with the time when the next bookmark is due as its deadline.
func (m *bookmarks) waitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	switch {
	case m == nil:
		return ctx, func() {}
	case m.cleared != nil:
		return context.WithDeadline(ctx, time.Now())
	case m.due().IsZero():
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, m.due())
}

// sendIfDue is called when there is no event up to an index. It sends a bookmark if it is time for one, and reports whether the
// answer is complete with that.
func (m *bookmarks) sendIfDue(w http.ResponseWriter, reached uint64) (done bool) {
	if m == nil {
		return false
	}
	if m.tellCleared(w) != nil {
		return true
	}
	now, due := time.Now(), m.due()
	if due.IsZero() {
		return false
	}
	if !now.Before(due) {
		done = !m.end.IsZero() && !now.Before(m.end)
		line := `{"action":"bookmark","index":` + decimal(reached) + "}\n"
		if m.write(w, "bookmark", reached, []byte(line)) != nil {
			return true
		}
		m.delayHeartbeat(now)
	}
	if !done && m.timer != nil {
		m.timer.Reset(time.Until(m.due()))
	}
	return done
}

// send sends an event, in the form that was asked for.
func (m *bookmarks) send(w http.ResponseWriter, e *eventhistory.Event) error {
	if err := m.tellCleared(w); err != nil {
		return err
	}
	m.delayHeartbeat(time.Now())
	if m.self != nil {
		_, changed := m.self.concerns(e)
		if err := m.sendPrivate(w, m.self.event(e)); err != nil || !changed {
			return err
		}
		return errMapping
	}
	exact := m.exact && !validText(e)
	if !m.events && !exact {
		return sendEvent(w, e)
	}
	if e.Size() <= chunkSize && !exact {
		return m.write(w, e.Action, e.Index(), e.Encoded(encodeEvent))
	}
	return m.sendPrivate(w, e)
}

// errMapping ends a stream whose client has to ask for other keys from now on.
var errMapping = errors.New("the mapping has changed")

// filters reports whether the answer leaves out events that its watcher gets.
func (m *bookmarks) filters() bool { return m != nil && m.self != nil }

// skips reports whether an event is left out.
func (m *bookmarks) skips(e *eventhistory.Event) bool {
	if !m.filters() {
		return false
	}
	concerned, _ := m.self.concerns(e)
	return !concerned
}

// sendPrivate sends an event that others see in another form.
func (m *bookmarks) sendPrivate(w http.ResponseWriter, e *eventhistory.Event) error {
	if err := m.write(w, e.Action, e.Index(), nil); err != nil {
		return err
	}
	enc := newEncoder(w)
	defer enc.free()
	enc.line, enc.exact = true, m.exact
	enc.event(e)
	if m.events {
		enc.raw("\n")
	}
	enc.send()
	return enc.err
}

// validText reports whether JSON keeps the values of an event as they are.
func validText(e *eventhistory.Event) bool {
	for _, n := range []*eventhistory.Node{&e.Node, e.PrevNode} {
		if n != nil && n.Value != nil && !utf8.ValidString(*n.Value) {
			return false
		}
	}
	return true
}

var (
	typeEvents = []string{"text/event-stream"}
	noCache    = []string{"no-cache"}
)

// heartbeatOfEvents is that of Server-Sent Events, where none is asked for: those who are on the way drop silent connections.
const heartbeatOfEvents = 15 * time.Second

// acceptsEvents reports whether the client is an EventSource, or behaves like one.
func acceptsEvents(r *http.Request) bool {
	accept := r.Header["Accept"]
	return len(accept) > 0 && strings.Contains(accept[0], typeEvents[0])
}

// becomeEvents makes the answer a stream of Server-Sent Events.
func (a *additions) becomeEvents(r *http.Request, c *store.Command) *store.Error {
	a.events, c.Stream = true, true
	a.heartbeat = cmp.Or(a.heartbeat, heartbeatOfEvents)
	last := r.Header.Get("Last-Event-ID")
	if last == "" {
		return nil
	}
	index, err := strconv.ParseUint(last, 10, 64)
	if err != nil {
		return store.NewError(store.CodeIndexNotNumber, `invalid value for "Last-Event-ID"`, 0)
	}
	c.Since = index + 1 // later than what the URL says, which stays the same each time
	return nil
}

func (m *bookmarks) setHeaders(w http.ResponseWriter) {
	if m != nil && m.events {
		w.Header()["Content-Type"] = typeEvents
		w.Header()["Cache-Control"] = noCache
	}
}

// goesOnAfter returns err if a watch goes on after it, else nil. The error is that the history does not reach back to what the
// watch asks for. An EventSource does not come back after an error, so its client is told of this one by an event, and reads again.
func (m *bookmarks) goesOnAfter(err error) *store.Error {
	var cleared *store.Error
	if m == nil || !m.events || !errors.As(err, &cleared) || cleared.Code != store.CodeIndexCleared {
		return nil
	}
	m.cleared = cleared
	return cleared
}

func (m *bookmarks) tellCleared(w http.ResponseWriter) error {
	if m.cleared == nil {
		return nil
	}
	var enc encoder
	enc.error(m.cleared)
	err := m.write(w, "cleared", m.cleared.Index, enc.buf)
	m.cleared = nil
	return err
}

// write sends a line. As a Server-Sent Event it has a name, and the index that Last-Event-ID gives back. Without a line the
// caller sends that, and an empty one behind it.
func (m *bookmarks) write(w http.ResponseWriter, name string, index uint64, line []byte) error {
	if m.events {
		head := "id: " + decimal(index) + "\nevent: " + name + "\ndata: "
		line = append([]byte(head), line...)
		if len(line) > len(head) {
			line = append(line, '\n')
		}
	}
	_, err := w.Write(line)
	return err
}
