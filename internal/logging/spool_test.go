package logging

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// output records its lines. A test sets the other fields while the spool's goroutine is idle or blocked.
type output struct {
	blocked chan struct{} // a write waits until this is closed; nil does not block
	delay   time.Duration // of each write
	err     error

	mu    sync.Mutex
	lines []string
}

func (o *output) Write(line []byte) (int, error) {
	if o.blocked != nil {
		<-o.blocked
	}
	<-time.After(o.delay)
	if o.err != nil {
		return 0, o.err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lines = append(o.lines, string(line))
	return len(line), nil
}

func (o *output) Sync() error { return nil }

func (o *output) written() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.lines)
}

func notice(lost int) []byte { return fmt.Appendf(nil, "lost %d", lost) }

// took measures in the virtual time of synctest.
func took(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func TestLineIsWrittenBeforeTheCallReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{delay: time.Millisecond}
		s := NewSpool(out, SpoolOptions{Notice: notice})
		var callers sync.WaitGroup
		for caller := range 20 {
			callers.Go(func() {
				for i := range 5 { // the callers' lines together exceed maxBytes
					line := fmt.Sprint(caller, i, strings.Repeat("x", maxBytes/8))
					fmt.Fprint(s, line)
					if !slices.Contains(out.written(), line) {
						t.Errorf("line %d of caller %d is not written", i, caller)
					}
				}
			})
		}
		callers.Wait()
		if got := len(out.written()); got != 100 {
			t.Errorf("%d lines", got)
		}
	})
}

func TestShortStallCostsOneWaitAndNoLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{blocked: make(chan struct{})}
		s := NewSpool(out, SpoolOptions{Notice: notice})
		var want []string
		waited := took(func() {
			for i := range 5000 {
				want = append(want, fmt.Sprint(i))
				fmt.Fprint(s, i)
			}
		})
		if waited != patience {
			t.Errorf("the lines took %v", waited)
		}
		if waited := took(func() { _ = s.Sync() }); waited != syncPatience {
			t.Errorf("Sync took %v", waited)
		}
		close(out.blocked)
		synctest.Wait()

		out.delay = time.Millisecond // the next call has to wait again
		fmt.Fprint(s, "later")
		if got := out.written(); !slices.Equal(got, append(want, "later")) {
			t.Errorf("%d lines, and the last is %q", len(got), got[len(got)-1])
		}
	})
}

func TestLongStallDropsTheOldestLinesAndCountsThem(t *testing.T) {
	for _, size := range []int{64, maxBytes / 4, 2 * maxBytes} {
		synctest.Test(t, func(t *testing.T) {
			out := &output{blocked: make(chan struct{})}
			s := NewSpool(out, SpoolOptions{Notice: notice})
			kept := max(maxBytes/size, 1)
			var lines []string
			for i := range 1 + 7 + kept { // the first line is in the blocked write
				number := fmt.Sprint(i)
				lines = append(lines, number+strings.Repeat(" ", size-len(number)))
				fmt.Fprint(s, lines[i])
			}
			close(out.blocked)
			_ = s.Sync()
			want := append([]string{lines[0], "lost 7"}, lines[8:]...)
			if got := out.written(); !slices.Equal(got, want) {
				t.Errorf("lines of %d bytes: got %d, want %d, and the second is %.20q", size, len(got), len(want), got[1])
			}
		})
	}
}

// Each write is quick enough, but a caller must not wait for the lines of a whole crowd.
func TestSlowOutputHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{delay: patience / 2}
		s := NewSpool(out, SpoolOptions{})
		var callers sync.WaitGroup
		for i := range 10 {
			callers.Go(func() { fmt.Fprint(s, i) })
		}
		if waited := took(callers.Wait); waited > 2*patience {
			t.Errorf("the callers waited %v", waited)
		}
		_ = s.Sync()
		if got := out.written(); len(got) != 10 {
			t.Errorf("%q", got)
		}
	})
}

func TestFailedWritesAreReportedOnceAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, reports := new(output), 0
		s := NewSpool(out, SpoolOptions{Notice: notice, Failed: func(error) { reports++ }})
		for i, err := range []error{nil, syscall.ENOSPC, syscall.ENOSPC, nil, syscall.EPIPE, nil} {
			out.err = err
			fmt.Fprint(s, i)
		}
		want := []string{"0", "lost 2", "3", "lost 1", "5"}
		if got := out.written(); !slices.Equal(got, want) || reports != 2 {
			t.Errorf("%q, %d reports", got, reports)
		}
	})
}
