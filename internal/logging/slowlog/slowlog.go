// Package slowlog writes a line about each request that took too long. It promises that an overloaded server is not slower for
// telling of it: at most 30 lines a minute are written, and the next one says how many were left out.
package slowlog

import (
	"time"

	"go.uber.org/zap"

	"pando/internal/logging/logmark"
	"pando/internal/logging/seldom"
)

const (
	linesPerMinute = 30
	// MaxName is how many bytes of a key are logged: it may have a megabyte, and any client can be slow.
	MaxName = seldom.MaxText
)

// Log is where the lines go. Any goroutine may call its methods.
type Log struct {
	after time.Duration
	log   *zap.Logger
	lines seldom.Limiter
}

// New returns a Log for requests that take that long, 0 for none.
func New(after time.Duration, log *zap.Logger) *Log {
	return &Log{after: after, log: log, lines: seldom.Limiter{PerMinute: linesPerMinute}}
}

// Is reports whether a request that took so long is slow.
func (l *Log) Is(took time.Duration) bool { return l.after > 0 && took >= l.after }

// Write writes a line about a slow request. fields is not called if the line is left out.
func (l *Log) Write(fields func() []zap.Field) {
	if dropped, ok := l.lines.Allow(""); ok {
		l.log.Warn("slow request", append(fields(), dropped, logmark.Clients)...)
	}
}

// Unanswered is the field of a request that gave up waiting, and so has no times of the disk.
func Unanswered() zap.Field {
	return zap.String("hint", "it failed while waiting, perhaps for a quorum: see pando cluster-health")
}
