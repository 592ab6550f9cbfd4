package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/job"
	"pando/internal/cli/session"
	"pando/internal/wait"
)

// unlock only warns of a failure, because a caller that saw an error might repeat a finished job.
func unlock(s *session.Session, l *client.Lock) {
	reported := l.Context().Err() != nil
	err := l.Unlock()
	switch {
	case err == nil, reported:
	case errors.Is(err, client.ErrLockLost):
		s.Warn(l.Key + " was removed or changed before its release")
	default:
		s.Warn(l.Key + " may stay until its TTL ends: " + s.Describe(err))
	}
}

// hold prints a result, and keeps the lock until ctx ends or the key is lost.
func hold(ctx context.Context, con *console.Console, l *client.Lock, result console.Object, line string) error {
	err := con.ShowLine(result, line)
	if err := cmp.Or(err, con.Flush()); err != nil {
		return err
	}
	if wait.For(ctx, l.Context().Done()) && awaitExpiry(ctx, l, 0) {
		return exitOf(client.ErrLockLost)
	}
	return nil
}

// runHolding runs a job. When the lock is in danger, the job is asked to stop, and is killed before
// anybody else can have the lock.
func runHolding(ctx context.Context, con *console.Console, l *client.Lock, ttl time.Duration, words []string) error {
	j, err := job.Start(ctx, exec.Command(words[0], words[1:]...), fmt.Sprint("PANDO_LOCK_INDEX=", l.Index))
	if err != nil {
		return &exit.Error{Status: statusCannotRun, Text: exit.Text(err)}
	}
	running, ended := context.WithCancel(context.Background())
	var guards sync.WaitGroup
	guards.Go(func() {
		if wait.For(running, ctx.Done()) && errors.Is(context.Cause(ctx), session.ErrTotalTimeout) {
			j.Signal(syscall.SIGTERM)
		}
	})
	guards.Go(func() {
		if !wait.For(running, l.Context().Done()) {
			return
		}
		// A full pipe or a paused terminal must not delay the signals.
		guards.Go(func() { fmt.Fprintln(con.Err, "the lease is in danger: asking the command to stop") })
		j.Signal(syscall.SIGTERM)
		margin := ttl / 10 // the job gets that long even if the key is already gone
		if wait.Sleep(running, margin) && awaitExpiry(running, l, margin) {
			j.Signal(syscall.SIGKILL)
		}
	})
	err = j.Wait(ttl)
	ended()
	guards.Wait()
	// A job that this process has cut short is no success, whatever its status.
	if err == nil && errors.Is(context.Cause(ctx), session.ErrTotalTimeout) {
		return context.Cause(ctx)
	}
	return exitOf(cmp.Or(err, context.Cause(l.Context())))
}

// awaitExpiry waits until the key has only the margin left. It returns false if ctx ends first. It
// polls, because the expiry moves closer when the key turns out to be gone.
func awaitExpiry(ctx context.Context, l *client.Lock, margin time.Duration) bool {
	for range wait.Ticks(ctx, 20*time.Millisecond) {
		if time.Until(l.Expiry()) <= margin {
			return true
		}
	}
	return false
}

// exitOf turns what a held command came to into the exit status of this process, which is the command's.
func exitOf(err error) error {
	var ended *exec.ExitError
	switch {
	case errors.Is(err, client.ErrLockLost):
		return exit.Failed(err)
	case !errors.As(err, &ended):
		return err
	}
	return &exit.Error{Status: job.Status(ended)}
}
