package logging

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
)

// This file limits the log lines that clients, strangers or retries can cause at any rate.
//
// Frequent lines never displace rare ones. The lines of a topic form groups, by their user or by
// their key's top directory, and the largest group is the first to run out of room. Package warnings
// applies the same rule to the lines that have been logged.

// MaxText is how many bytes of a client's text are logged. A key may have a megabyte.
const MaxText = 512

// Shorten cuts a client's text to MaxText bytes.
func Shorten(text string) string { return text[:min(len(text), MaxText)] }

// TopDirectory returns the group of a key: "/a/" for "/a/b/c", "a/" for "a/b", and "" for "/a".
func TopDirectory(key string) string {
	_, below, found := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	if !found {
		return ""
	}
	return strings.TrimSuffix(key, below)
}

const (
	// maxTopics bounds the topics of one minute. Lines about further topics are dropped.
	maxTopics = 100
	// linesPerTopic is the room that the groups of a topic share in one minute.
	linesPerTopic = 100
	// A group may take one of so many shares of the room that the other groups have left.
	shares = 10
)

// Limiter allows a few lines a minute about each topic. The zero value is ready, and any goroutine
// may use a Limiter.
//
// Each method reports whether a line may be written. The line should include the field note. In a
// group's last line of a minute, that field says that no more will follow. In the first line of the
// next minute, it counts the lines that were left out.
type Limiter struct {
	PerMinute int // for Allow; 0 means 1

	mu     sync.Mutex
	topics map[string]*minute
}

// minute counts the lines about one topic.
type minute struct {
	began            time.Time
	lines            int
	groups, previous map[string]*group
}

type group struct {
	addresses []string // one for each line that was allowed
	full      bool
	dropped   int
}

func (m *minute) over() bool { return time.Since(m.began) >= time.Minute }

// Allow is for a topic whose lines are all one group.
func (l *Limiter) Allow(topic string) (note zap.Field, ok bool) {
	return l.allow(topic, "", "", shares*max(l.PerMinute, 1))
}

// AllowClient is for a line about a client, which gets one line a minute. The address has no port.
func (l *Limiter) AllowClient(topic, user, address string) (note zap.Field, ok bool) {
	address = cmp.Or(address, "unknown")
	return l.allow(topic, Shorten(user), Shorten(address), linesPerTopic)
}

// AllowKey is for a line about a key.
func (l *Limiter) AllowKey(key string) (note zap.Field, ok bool) {
	return l.allow("", TopDirectory(Shorten(key)), "", linesPerTopic)
}

// allow copies the client's texts that it keeps, because they may be parts of a large request.
func (l *Limiter) allow(topic, name, address string, room int) (note zap.Field, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.find(topic)
	if m == nil || m.lines == room {
		return zap.Skip(), false
	}
	g := m.groups[name]
	if g == nil {
		g = new(group)
		m.groups[strings.Clone(name)] = g
	}
	if g.full || (address != "" && slices.Contains(g.addresses, address)) {
		g.dropped++
		return zap.Skip(), false
	}
	leftByOthers := room - (m.lines - len(g.addresses))
	m.lines++
	g.addresses = append(g.addresses, strings.Clone(address))
	g.full = len(g.addresses)*shares >= leftByOthers
	switch before := m.previous[name]; {
	case g.full && room > shares: // with one line a minute, every line would say so
		return LimitReached, true
	case len(g.addresses) == 1 && before != nil && before.dropped > 0:
		return zap.Int("others not logged", before.dropped), true
	}
	return zap.Skip(), true
}

// find returns the current minute of a topic, or nil if the topic is new and there is no room for it.
func (l *Limiter) find(topic string) *minute {
	m := l.topics[topic]
	if m == nil {
		if len(l.topics) == maxTopics {
			maps.DeleteFunc(l.topics, func(_ string, m *minute) bool { return m.over() })
		}
		if len(l.topics) == maxTopics {
			return nil
		}
		if l.topics == nil {
			l.topics = map[string]*minute{}
		}
		m = new(minute)
		l.topics[topic] = m
	}
	if m.over() {
		*m = minute{began: time.Now(), groups: map[string]*group{}, previous: m.groups}
	}
	return m
}
