// Package rounds has what the scheduled backups and the offsite backups have in common. Both work in
// rounds: each round reads the member through a Source, and reports its result to Outcomes.
package rounds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"pando/internal/member/verdict"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/snapshot"
	"pando/store"
)

// watchEvery is how often an open image is asked whether the database has outgrown it.
const watchEvery = 100 * time.Millisecond

var errOutgrown = errors.New("the disk is too slow: the v3 database grows while it is being saved")

// Member is what backups need of the member that they run in.
type Member interface {
	// Opened is closed when the member serves keys.
	Opened() <-chan struct{}
	// ReadBarrier returns nil when it has applied all that is committed.
	ReadBarrier(ctx context.Context) error
	// Freeze returns both halves of the state. The caller closes the second, unless it is nil.
	Freeze() (*store.View, *v3db.Frozen)
	// Image returns what `pando backup` would get now. The caller closes it.
	Image() (snapshot.Backup, error)
}

// Checker compares the member's data with that of the others.
type Checker interface {
	Verdict() *verdict.Verdict
}

// Source is the member as backups read it. A disk that hangs cannot make it hold the member's state.
// Any goroutine may call its methods, with the context that Run passes on.
type Source struct {
	member  Member
	checker Checker
	using   sync.RWMutex // see hold
}

// NewSource returns a Source for one call of Run.
func NewSource(m Member, c Checker) *Source { return &Source{member: m, checker: c} }

// StopPatience is how long a stop waits for the backups' disk or store.
const StopPatience = 2 * time.Second

// Run starts work once the member serves keys, and returns after ctx has ended. Nothing can interrupt
// a call to a disk that hangs, so Run may leave work behind, and returns false then. That goroutine
// holds no image, and takes no other.
func (s *Source) Run(ctx context.Context, work func(context.Context)) bool {
	if !wait.For(ctx, s.member.Opened()) {
		return true
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		work(ctx)
	}()
	<-ctx.Done()
	wait.SleepUnless(context.WithoutCancel(ctx), StopPatience, ended)
	s.using.Lock()
	defer s.using.Unlock()
	return wait.Closed(ended)
}

// hold keeps Run from returning until s.using is unlocked. It fails once ctx has ended.
// Whoever holds the member must not wait for the backups' disk.
func (s *Source) hold(ctx context.Context) error {
	s.using.RLock()
	err := ctx.Err()
	if err != nil {
		s.using.RUnlock()
	}
	return err
}

// Use calls do with the member, unless ctx has ended. do must not wait for the backups' disk.
func (s *Source) Use(ctx context.Context, do func(Member) error) error {
	if err := s.hold(ctx); err != nil {
		return err
	}
	defer s.using.RUnlock()
	return do(s.member)
}

// Confirm waits until the member has all committed writes, and reports whether its data is known to
// differ from another member's.
func (s *Source) Confirm(ctx context.Context) (differs bool, err error) {
	if err := s.hold(ctx); err != nil {
		return false, err
	}
	defer s.using.RUnlock()
	own := s.checker.Verdict().Own()
	if own.Quarantined() {
		err = errors.New("it " + own.Advice())
	} else {
		err = s.member.ReadBarrier(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("this member cannot confirm that it has the cluster's data: %w", err)
	}
	return own != "", nil
}

// OpenImage returns the bytes of an image and their number. Another goroutine has the image itself,
// and gives it up in time even if the reader is stuck on its disk. The caller closes the reader.
func (s *Source) OpenImage(ctx context.Context) (io.ReadCloser, int64, error) {
	if err := s.hold(ctx); err != nil {
		return nil, 0, err
	}
	image, err := s.member.Image()
	if err != nil {
		s.using.RUnlock()
		return nil, 0, err
	}
	size := image.Size()
	r, w := io.Pipe()
	go func() {
		defer s.using.RUnlock()
		send(ctx, image, w)
	}()
	return r, size, nil
}

// send writes an image to a pipe, and closes both. The first error of the pipe is the one that counts.
func send(ctx context.Context, image snapshot.Backup, w *io.PipeWriter) {
	sending, end := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() {
		defer end()
		_, err := image.WriteTo(w)
		w.CloseWithError(errors.Join(err, image.Close()))
	})
	for range wait.Ticks(sending, watchEvery) {
		if image.Outgrown() {
			w.CloseWithError(errOutgrown)
		}
	}
	w.CloseWithError(sending.Err()) // no effect if the sender has ended
}
