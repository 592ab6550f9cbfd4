package audit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/monitoring/safejson"
	"pando/internal/wait"
)

// retryPause is the time between two attempts to write to a stream that fails.
const retryPause = time.Second

// stream writes the requests that this member has taken to a file or a pipe, as lines of JSON. It has
// its own goroutine and queue, so that a reader which stalls costs neither writes nor the history.
type stream struct {
	path     string
	name     string // of this member
	origin   uint16 // see Record.Origin
	log      *zap.Logger
	warnings rate.Sometimes

	wake    chan struct{}   // capacity 1
	life    context.Context // ends at close
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      *sync.Mutex // the Log's, so that blocks which it seals together are taken together
	queue   []queued
	bytes   [tracks]int // of the queue
	missed  bool        // a block was left out since the last one in the queue
	dropped uint64      // lines of all such blocks

	// The goroutine's own.
	out     *os.File // nil while it cannot be opened
	pending []byte   // lines that have yet to be written
}

type queued struct {
	track int
	block
	afterGap bool
}

func newStream(path, member string, mu *sync.Mutex, log *zap.Logger) (*stream, error) {
	s := &stream{
		path: path, name: member, mu: mu, log: log, warnings: rate.Sometimes{Interval: time.Minute},
		wake: make(chan struct{}, 1),
	}
	s.life, s.stop = context.WithCancel(context.Background())
	if err := s.open(); err != nil && !errors.Is(err, syscall.ENXIO) { // a pipe may get its reader later
		return nil, fmt.Errorf("--audit-log: %w", err)
	}
	return s, nil
}

func (s *stream) standard() *os.File {
	return map[string]*os.File{"stdout": os.Stdout, "stderr": os.Stderr}[s.path]
}

// open opens the file, unless the one that is open still has that name: logrotate renames it.
func (s *stream) open() (err error) {
	if std := s.standard(); std != nil {
		s.out = std
		return nil
	}
	if s.out != nil {
		named, missing := os.Stat(s.path)
		if opened, err := s.out.Stat(); missing == nil && err == nil && os.SameFile(named, opened) {
			return nil
		}
		s.closeFile()
	}
	s.out, err = os.OpenFile(s.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
	return err
}

func (s *stream) closeFile() {
	if s.out != nil && s.standard() == nil {
		_ = s.out.Close() // each write has been checked
	}
	s.out = nil
}

func (s *stream) start(member uint64) {
	s.mu.Lock() // offer reads the origin
	defer s.mu.Unlock()
	s.name, s.origin = nameOf(s.name, member), uint16(member)
	s.running.Go(s.run)
}

// close waits for the rest of the queue, unless the reader is stuck.
func (s *stream) close() {
	s.stop()
	closed := wait.AtMost(closePatience, func() {
		s.running.Wait()
		s.closeFile()
	})
	if !closed {
		s.log.Warn("the last lines of --audit-log are not written, because it is blocked", zap.String("file", s.path))
	}
}

// offer queues a block if its track has room. The caller holds the mutex.
func (s *stream) offer(track int, b block) {
	if s.bytes[track]+b.size() > layout[track].queue {
		s.missed, s.dropped = true, s.dropped+b.count(s.writes)
		return
	}
	s.queue, s.missed = append(s.queue, queued{track, b, s.missed}), false
	s.bytes[track] += b.size()
	wait.Signal(s.wake)
}

// take takes the oldest blocks out of the queue. gap says that blocks are missing before them.
func (s *stream) take() (blocks []block, gap bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		gap, s.missed = s.missed, false
		return nil, gap
	}
	gap = s.queue[0].afterGap
	for size := 0; len(s.queue) > 0 && size < 2*maxBlock && (size == 0 || !s.queue[0].afterGap); {
		q := s.queue[0]
		s.queue[0], s.queue = queued{}, s.queue[1:]
		s.bytes[q.track] -= q.size()
		blocks, size = append(blocks, q.block), size+q.size()
	}
	return blocks, gap
}

func (s *stream) run() {
	for more := true; more; {
		if err := s.drain(); err != nil {
			s.warnings.Do(func() { s.log.Warn("cannot write to --audit-log, will retry", zap.Error(err)) })
			more = wait.Sleep(s.life, retryPause)
		} else {
			more = wait.For(s.life, s.wake)
		}
	}
	_ = s.drain() // there is no later attempt
}

// drain writes until the queue is empty. The lines are not synced.
func (s *stream) drain() error {
	for {
		if len(s.pending) > 0 {
			if err := s.open(); err != nil {
				return err
			}
			n, err := s.out.Write(s.pending)
			if err != nil {
				s.pending = s.pending[n:] // the next attempt completes the line
				return err
			}
		}
		blocks, gap := s.take()
		if s.pending = s.lines(s.pending[:0], blocks, gap); len(blocks) == 0 && !gap {
			return nil
		}
	}
}

// writes reports whether a record is of a request that this member has taken. A membership change
// may have come through any member or none, so each writes it.
func (s *stream) writes(r *Record) bool {
	return !r.is(Copy) && (r.Origin == s.origin || r.is(Refusal|OfMember))
}

// lines appends the records that this member writes, in order.
func (s *stream) lines(text []byte, blocks []block, gap bool) []byte {
	if gap {
		notice := Line{Time: time.Now().UTC(), Action: "gap", Member: s.name, Detail: "lines were left out: this file was blocked"}
		text = append(safejson.Append(text, notice), '\n')
	}
	var own []Record
	for _, b := range blocks {
		eachRecord(b.records, func(r *Record, _ string) bool {
			if s.writes(r) {
				own = append(own, *r)
			}
			return true
		})
	}
	slices.SortFunc(own, func(a, b Record) int { return a.compare(b.Position) })
	for _, r := range own {
		text = append(safejson.Append(text, r.line(s.name)), '\n')
	}
	return text
}
