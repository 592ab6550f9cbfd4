package keysapi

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
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/store"
)

// bookmarks are what a watch with additions has beside its events. A bookmark is a line that says how far the watch has
// come: its client goes on from the next index, however little happens to its keys. All methods but newBookmarks take nil
// for a watch as etcd has them.
type bookmarks struct {
	*additions
	// timer wakes the response when a bookmark is due. It is nil if the watch has no bookmarks.
	timer   *time.Timer
	end     time.Time    // when the answer ends; zero: never
	beat    time.Time    // when it has been silent for too long; zero: never
	cleared *store.Error // to be told first: the history does not reach back to what the client has seen

	led    context.Context // the answer ends with it; see ledFor
	forget func() bool     // keeps led from waking the answer; set with timer
}

func newBookmarks(led context.Context, a *additions, wake func()) *bookmarks {
	m := &bookmarks{additions: a, led: led}
	now := time.Now()
	if a.ends {
		m.end = now.Add(a.timeout)
	}
	m.delayHeartbeat(now)
	if at := m.due(); !at.IsZero() {
		m.timer = time.AfterFunc(time.Until(at), wake)
		m.forget = context.AfterFunc(led, wake)
	}
	return m
}

func (m *bookmarks) stop() {
	if m != nil && m.timer != nil {
		m.timer.Stop()
		m.forget()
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

// sendIfDue is called when there is no event up to an index. It sends a bookmark if it is time for one, and reports whether the
// answer is complete with that.
func (m *bookmarks) sendIfDue(w http.ResponseWriter, reached uint64) (done bool) {
	if m == nil {
		return false
	}
	if m.tellCleared(w) != nil {
		return true
	}
	if m.led.Err() != nil {
		m.end = time.Now()
	}
	if m.filters() {
		reached = max(reached, m.self.from-1)
	}
	now, due := time.Now(), m.due()
	if due.IsZero() {
		return false
	}
	if !now.Before(due) {
		done = !m.end.IsZero() && !now.Before(m.end)
		line := `{"action":"bookmark","index":` + wire.Decimal(reached) + "}\n"
		if m.write(w, "bookmark", reached, []byte(line)) != nil {
			return true
		}
		m.delayHeartbeat(now)
	}
	if !done {
		m.timer.Reset(time.Until(m.due()))
	}
	return done
}

// send sends an event, in the form that was asked for.
func (m *bookmarks) send(w http.ResponseWriter, chunker httpconn.ChunkingWriter, e *eventhistory.Event) error {
	if err := m.tellCleared(w); err != nil {
		return err
	}
	m.delayHeartbeat(time.Now())
	remapped := false
	if m.self != nil {
		_, remapped = m.self.concerns(e)
		e = m.self.event(e)
	}
	message := eventMessage{event: e, private: m.self != nil, exact: m.exact && !validText(e)}
	message.head, message.tail = m.around(e.Action, e.Index())
	if err := message.send(w, chunker); err != nil || !remapped {
		return err
	}
	return errMapping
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

// validText reports whether JSON keeps the keys and values of an event as they are.
func validText(e *eventhistory.Event) bool {
	for _, n := range []*eventhistory.Node{&e.Node, e.PrevNode} {
		if n != nil && (!utf8.ValidString(n.Key) || n.Value != nil && !utf8.ValidString(*n.Value)) {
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

// write sends a line that is no event.
func (m *bookmarks) write(w http.ResponseWriter, name string, index uint64, line []byte) error {
	head, tail := m.around(name, index)
	return writeBetween(w, head, line, tail)
}

// around returns what surrounds a line. A Server-Sent Event has a name, and the index that
// Last-Event-ID gives back.
func (m *bookmarks) around(name string, index uint64) (head, tail string) {
	if !m.events {
		return "", ""
	}
	return "id: " + wire.Decimal(index) + "\nevent: " + name + "\ndata: ", "\n"
}
