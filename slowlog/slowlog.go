// Package slowlog writes a line about each request that took too long. It promises that an overloaded server is not slower for
// telling of it: at most ten lines a second are written, and the next one says how many were left out.
package slowlog

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

const (
	pause = 100 * time.Millisecond // between two lines, over time
	burst = 10
	// MaxName is how many bytes of a key are logged: it may have a megabyte, and any client can be slow.
	MaxName = 512
)

// Log is where the lines go. Any goroutine may call its methods.
type Log struct {
	after   time.Duration
	log     *zap.Logger
	lines   *rate.Limiter
	leftOut atomic.Uint64 // requests that were not logged since the last one that was
}

// New returns a Log for requests that take that long, 0 for none.
func New(after time.Duration, log *zap.Logger) *Log {
	return &Log{after: after, log: log, lines: rate.NewLimiter(rate.Every(pause), burst)}
}

// Is reports whether a request that took so long is slow.
func (l *Log) Is(took time.Duration) bool { return l.after > 0 && took >= l.after }

// Write writes a line about a slow request. fields is not called if the line is left out.
func (l *Log) Write(fields func() []zap.Field) {
	if !l.lines.Allow() {
		l.leftOut.Add(1)
		return
	}
	line := fields()
	if n := l.leftOut.Swap(0); n > 0 {
		line = append(line, zap.Uint64("others not logged", n))
	}
	l.log.Warn("slow request", line...)
}

// Unanswered is the field of a request that gave up waiting, and so has no times of the disk.
func Unanswered() zap.Field {
	return zap.String("hint", "it failed while waiting, perhaps for a quorum: see pando cluster-health")
}
