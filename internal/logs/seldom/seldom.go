// Package seldom limits the log lines that clients, strangers or retries can cause at any rate.
package seldom

import (
	"maps"
	"sync"
	"time"

	"go.uber.org/zap"
)

// MaxText is how many bytes of a client's text are logged. A key may have a megabyte.
const MaxText = 512

// Shorten cuts a client's text to MaxText bytes.
func Shorten(text string) string { return text[:min(len(text), MaxText)] }

// maxTopics bounds the topics of one minute. Lines about further topics are dropped.
const maxTopics = 100

// Limiter allows a few lines a minute about each topic. The zero value allows one line. Any
// goroutine may use a Limiter.
type Limiter struct {
	PerMinute int

	mu     sync.Mutex
	topics map[string]*minute
}

// minute counts the lines about one topic, whether they were allowed or not.
type minute struct {
	began time.Time
	lines int
}

func (m *minute) over() bool { return time.Since(m.began) >= time.Minute }

// Allow reports whether a line about a topic may be written. The line should include the field
// dropped, which counts the lines that were left out before it, if there were any.
func (l *Limiter) Allow(topic string) (dropped zap.Field, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	dropped, limit := zap.Skip(), max(l.PerMinute, 1)
	m := l.find(topic)
	if m == nil {
		return dropped, false
	}
	if m.over() {
		if m.lines > limit {
			dropped = zap.Int("others not logged", m.lines-limit)
		}
		*m = minute{began: time.Now()}
	}
	m.lines++
	return dropped, m.lines <= limit
}

// find returns nil if the topic is new and there is no room for it.
func (l *Limiter) find(topic string) *minute {
	if m := l.topics[topic]; m != nil {
		return m
	}
	if l.topics == nil {
		l.topics = map[string]*minute{}
	}
	if len(l.topics) == maxTopics {
		maps.DeleteFunc(l.topics, func(_ string, m *minute) bool { return m.over() })
	}
	if len(l.topics) < maxTopics {
		l.topics[topic] = &minute{began: time.Now()}
	}
	return l.topics[topic]
}
