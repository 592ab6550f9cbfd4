package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"

	"pando/client"
	"pando/internal/host/wait"
)

// lease is a key that goes by itself unless it is refreshed in time: a place in a queue for a lock, or a
// leadership. While it is held a command may run.
type lease struct {
	leasedKey
	ttl time.Duration

	mu   sync.Mutex
	last time.Time // when the refresh began that succeeded last: the key lasts at least ttl longer
}

// leasedKey is a place or an office.
type leasedKey interface {
	refresh(context.Context) error
	release(context.Context) error
}

// errLost is why a lease ends early.
var errLost = errors.New("the lease is lost: the key is gone, or could not be refreshed in time")

// lingering returns a context that ends a while after ctx, for the write that makes a lease's key.
// Without its answer the key could not be released, and others would wait for its TTL.
func lingering(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(defaultTimeout, func() { cancel(context.Cause(ctx)) })
	})
	return late, func() {
		stop()
		cancel(nil)
	}
}

// end releases the key, also after a signal. If that fails, the key goes by itself.
func (l *lease) end() error {
	ctx, cancel := context.WithTimeout(context.Background(), l.ttl)
	defer cancel()
	return l.release(ctx)
}

// refreshed says that the key has its full TTL from then on.
func (l *lease) refreshed(began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = began
}

// left is how much of the TTL is left at least.
func (l *lease) left() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ttl - time.Since(l.last)
}

// keep refreshes the key four times in each TTL until ctx ends. It fails when the key is lost. After an
// attempt has timed out, that leaves time to try another member before the command is asked to stop.
func (l *lease) keep(ctx context.Context) error {
	for began := range wait.Ticks(ctx, l.ttl/4) {
		attempt, cancel := context.WithTimeout(ctx, l.ttl/3)
		err := l.refresh(attempt)
		cancel()
		var refused *client.Error
		switch {
		case err == nil:
			l.refreshed(began)
		case errors.As(err, &refused) && refused.Status < 500, l.left() <= 0:
			return errLost
		}
	}
	return nil
}

// hold runs a command for as long as the key is held, or waits for ctx without one. It returns errLost if the
// key was lost, and the command's own exit as an *exec.ExitError. The key is released in any case.
func (l *lease) hold(ctx context.Context, words, env []string) error {
	keeping, stop := context.WithCancelCause(context.Background())
	var keeper sync.WaitGroup
	keeper.Go(func() { stop(l.keep(keeping)) })
	var err error
	if len(words) == 0 {
		select {
		case <-ctx.Done():
		case <-keeping.Done():
			err = errLost
		}
	} else {
		err = l.execute(ctx, keeping, words, env)
	}
	stop(nil)
	keeper.Wait()
	if released := l.end(); err == nil && ctx.Err() == nil && !client.IsCode(released, client.CodeKeyNotFound) {
		err = released
	}
	return err
}

// lastWord is the part of the TTL before whose end a command that goes on is killed.
const lastWord = 10

// execute runs the command. After two thirds of the TTL without a refresh it is asked to stop, and killed before
// somebody else can have the key. A signal for this process is passed on.
func (l *lease) execute(ctx, keeping context.Context, words, env []string) error {
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), env...)
	// What the command has started has to stop with it. A terminal would not let another group read from it.
	group := !term.IsTerminal(int(os.Stdin.Fd()))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: group}
	if err := cmd.Start(); err != nil {
		return &failure{status: statusCannotRun, text: errorText(err)}
	}
	signal := func(sig syscall.Signal) {
		pid := cmd.Process.Pid
		if group {
			pid = -pid
		}
		_ = syscall.Kill(pid, sig) // it may have ended meanwhile
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }() // hold waits for it below
	stopped, lost, asked := ctx.Done(), keeping.Done(), false
	for {
		safe := l.left() - l.ttl/3
		if asked {
			safe = l.left() - l.ttl/lastWord
		}
		select {
		case err := <-ended:
			return l.outcome(err, asked)
		case <-stopped:
			stopped = nil
			signal(signalOf(ctx))
		case <-lost:
			lost = nil
			l.refreshed(time.Now().Add(-l.ttl + 2*l.ttl/lastWord)) // a moment to stop by itself
		case <-time.After(safe):
			switch {
			case l.left() > l.ttl/3: // refreshed meanwhile
				asked = false
			case !asked:
				asked = true
				fmt.Fprintln(os.Stderr, "the lease is in danger: asking the command to stop")
				signal(syscall.SIGTERM)
			case l.left() <= l.ttl/lastWord:
				signal(syscall.SIGKILL)
				return l.outcome(<-ended, true)
			}
		}
	}
}

// outcome never takes a lost lease for a success.
func (l *lease) outcome(err error, asked bool) error {
	if err == nil && asked {
		return errLost
	}
	return err
}

// signalOf is the signal that ended a context.
func signalOf(ctx context.Context) syscall.Signal {
	if by, ok := errors.AsType[*interrupt](context.Cause(ctx)); ok {
		return by.signal
	}
	return syscall.SIGTERM
}

// exitOf turns what a held command came to into the exit status of this process, which is the command's.
func exitOf(err error) error {
	var exit *exec.ExitError
	switch {
	case errors.Is(err, errLost):
		return &failure{status: statusUsage, text: errorText(err)}
	case !errors.As(err, &exit):
		return err
	}
	status := exit.ExitCode()
	if by, ok := exit.Sys().(syscall.WaitStatus); ok && by.Signaled() {
		status = statusSignal + int(by.Signal())
	}
	return &failure{status: status}
}
