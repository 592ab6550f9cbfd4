package autobackup

import (
	"context"
	"errors"
	"io"
	"time"

	"pando/internal/member"
)

// watchEvery is how often an open image is asked whether the database has outgrown it.
const watchEvery = 100 * time.Millisecond

var errOutgrown = errors.New("the disk is too slow: the v3 database grows while it is being saved")

// holdMember keeps Run from returning until s.using is unlocked. It fails once ctx has ended.
// Whoever holds the member must not wait for the backups' disk.
func (s *Schedule) holdMember(ctx context.Context) error {
	s.using.Lock()
	err := ctx.Err()
	if err != nil {
		s.using.Unlock()
	}
	return err
}

// openImage returns the bytes of an image and their number. Another goroutine has the image itself,
// and gives it up in time even if the reader is stuck on its disk. The caller closes the reader.
func (s *Schedule) openImage(ctx context.Context) (io.ReadCloser, int64, error) {
	if err := s.holdMember(ctx); err != nil {
		return nil, 0, err
	}
	image, err := s.member.Image()
	if err != nil {
		s.using.Unlock()
		return nil, 0, err
	}
	size := image.Size()
	r, w := io.Pipe()
	go func() {
		defer s.using.Unlock()
		send(ctx, image, w)
	}()
	return r, size, nil
}

// send writes an image to a pipe, and closes both. The first error of the pipe is the one that counts.
func send(ctx context.Context, image member.Image, w *io.PipeWriter) {
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, err := image.WriteTo(w)
		w.CloseWithError(errors.Join(err, image.Close()))
	}()
	watch := time.NewTicker(watchEvery)
	defer watch.Stop()
	for {
		select {
		case <-sent:
			return
		case <-ctx.Done():
			w.CloseWithError(ctx.Err())
			<-sent
			return
		case <-watch.C:
			if image.Outgrown() {
				w.CloseWithError(errOutgrown)
			}
		}
	}
}
