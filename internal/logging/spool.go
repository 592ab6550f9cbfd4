package logging

import (
	"bytes"
	"sync"
	"time"

	"go.uber.org/zap/zapcore"

	"pando/internal/wait"
)

// This file keeps a blocked output of the log, such as a pipe that nobody reads, from blocking
// the code that logs.
//
// While the output keeps up, a line is written before Write returns, and no line is dropped. An
// output that has not taken its lines within a tenth of a second is behind. Write then only queues
// its line, until the output has emptied the queue. A full queue drops its oldest lines, so that the
// reason for an exit is kept.

const (
	// patience is how long an output may take for a batch of lines before it is behind.
	patience = 100 * time.Millisecond
	// syncPatience is how long Sync waits.
	syncPatience = time.Second
	// maxBytes bounds the queue of an output that is behind. The blocked batch comes on top.
	maxBytes = 1 << 20
)

// SpoolOptions are the callbacks of a Spool. The Spool's goroutine calls them, and each may be nil.
type SpoolOptions struct {
	// Notice returns the line that takes the place of so many lost lines.
	Notice func(lost int) []byte
	// Failed receives the first error of each series of failed writes.
	Failed func(error)
}

// Spool is a zapcore.WriteSyncer that any goroutine may use. Its own goroutine runs only while
// there are lines to write, and Sync waits for that goroutine. Nothing can interrupt a blocked
// write, so the goroutine of an output that stays blocked ends with the process.
type Spool struct {
	out     zapcore.WriteSyncer
	options SpoolOptions

	mu       sync.Mutex
	changed  sync.Cond // signals a change of handled or behind
	queue    [][]byte
	bytes    int    // of queue
	dropped  int    // lines that have left the front of queue unwritten
	received uint64 // lines, ever
	handled  uint64 // how many of the received lines are written or lost
	running  bool   // the goroutine exists
	behind   bool

	// The goroutine owns the rest.
	lost    int // lines that no notice has counted yet
	failing bool
}

// NewSpool returns a Spool that is the only writer of out. Each line is one write to out.
func NewSpool(out zapcore.WriteSyncer, o SpoolOptions) *Spool {
	s := &Spool{out: out, options: o}
	s.changed.L = &s.mu
	return s
}

// Write takes one line, and never fails. It waits for at most two batches: the current one, and its own.
func (s *Spool) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.lacksRoom(len(line)) {
		s.bytes -= len(s.queue[0])
		s.queue[0] = nil
		s.queue = s.queue[1:]
		s.dropped++
	}
	s.queue = append(s.queue, bytes.Clone(line))
	s.bytes += len(line)
	s.received++
	if !s.running {
		s.running = true
		go s.run()
	}
	for number := s.received; s.handled < number && !s.behind; {
		s.changed.Wait()
	}
	return len(line), nil
}

// lacksRoom reports whether the oldest line has to make room for a line of the given size. While
// the output keeps up, the queue needs no bound, because each line's caller is waiting.
func (s *Spool) lacksRoom(size int) bool {
	if !s.behind {
		return false
	}
	return len(s.queue) > 0 && s.bytes+size > maxBytes
}

// run writes batches until the queue is empty. Only the time of the writes counts against the
// output, and not the time that this goroutine waits for a processor on a busy machine.
func (s *Spool) run() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.queue) > 0 {
		batch, last := s.queue, s.received
		s.lost += s.dropped
		s.queue, s.bytes, s.dropped = nil, 0, 0
		s.mu.Unlock()

		late := time.AfterFunc(patience, func() { s.fallBehind(last) })
		for _, line := range batch {
			s.writeLine(line)
		}
		late.Stop()

		s.mu.Lock()
		s.handled = last
		s.changed.Broadcast()
	}
	s.running, s.behind = false, false
}

// fallBehind releases the waiting callers, unless the batch that ends with the line last is done.
func (s *Spool) fallBehind(last uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handled < last {
		s.behind = true
		s.changed.Broadcast()
	}
}

// writeLine writes a line, after the notice of any lines that were lost before it.
func (s *Spool) writeLine(line []byte) {
	if s.lost > 0 && s.options.Notice != nil {
		if _, err := s.out.Write(s.options.Notice(s.lost)); err == nil {
			s.lost = 0
		}
	}
	_, err := s.out.Write(line)
	if err == nil {
		s.failing = false
		return
	}
	s.lost++
	if !s.failing && s.options.Failed != nil {
		s.options.Failed(err)
	}
	s.failing = true
}

// Sync waits until the lines so far are written and, in a file, durable. It gives up after a second,
// and never fails: a pipe or a terminal cannot be synced, and there is no other place for the error.
func (s *Spool) Sync() error {
	wait.AtMost(syncPatience, func() {
		s.awaitLines()
		_ = s.out.Sync()
	})
	return nil
}

func (s *Spool) awaitLines() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for last := s.received; s.handled < last; {
		s.changed.Wait()
	}
}
