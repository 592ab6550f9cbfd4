package logging

import (
	"time"

	"go.uber.org/zap"
)

// This file writes a line about each request that took too long. It promises that an overloaded server is not slower for
// telling of it: at most 30 lines a minute are written, and the next one says how many were left out.

const slowLinesPerMinute = 30

// SlowLog is where the lines go. Any goroutine may call its methods.
type SlowLog struct {
	after time.Duration
	log   *zap.Logger
	lines Limiter
}

// NewSlowLog returns a SlowLog for requests that take that long, 0 for none.
func NewSlowLog(after time.Duration, log *zap.Logger) *SlowLog {
	return &SlowLog{after: after, log: log, lines: Limiter{PerMinute: slowLinesPerMinute}}
}

// Is reports whether a request that took so long is slow.
func (l *SlowLog) Is(took time.Duration) bool { return l.after > 0 && took >= l.after }

// Write writes a line about a slow request. fields is not called if the line is left out.
func (l *SlowLog) Write(fields func() []zap.Field) {
	if dropped, ok := l.lines.Allow(""); ok {
		l.log.Warn("slow request", append(fields(), dropped, MarkClients)...)
	}
}

// Unanswered is the field of a request that gave up waiting, and so has no times of the disk.
func Unanswered() zap.Field {
	return zap.String("hint", "it failed while waiting, perhaps for a quorum: see pando cluster-health")
}
