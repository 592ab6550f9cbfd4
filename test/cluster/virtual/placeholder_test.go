//go:build long

package virtual

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/timing"
)

// A founder that is absent at the first v3 write gets a placeholder, and is asked for its version when it
// starts. That must not delay it, even if the machine of another such founder is switched off.
func TestLateFounderIsAdmittedAtOnce(t *testing.T) {
	for _, later := range []float64{0.3, 1.3, 2.3} {
		t.Run(fmt.Sprint(later), func(t *testing.T) {
			run(t, withFlags.options(), func(c *cluster) {
				founders := c.founders(5)
				c.isolate(founders[4])
				c.recover(founders[:3]...)
				founders[0].expect("POST", "/v3/kv/put", `{"key":"aw=="}`, 200, "")
				c.pass(later)
				founders[3].start()
				founders[3].writesWithin(c.election / 2)
			})
		})
	}
}

// The founder connects while its placeholder is on the way through the log.
func TestFounderThatRacesItsPlaceholderIsAdmittedAtOnce(t *testing.T) {
	for later := 10 * time.Millisecond; later <= 30*time.Millisecond; later += 10 * time.Millisecond {
		t.Run(fmt.Sprint(later), func(t *testing.T) {
			run(t, withFlags.options(), func(c *cluster) {
				c.network.Delay(10 * time.Millisecond)
				founders := c.founders(3)
				c.recover(founders[:2]...)
				timing.Hold(wait.UntilBeat(time.Second)) // the members' next regular question is far away then
				var writing sync.WaitGroup
				defer writing.Wait()
				writing.Go(func() {
					timing.Hold(later)
					founders[0].expect("POST", "/v3/kv/put", `{"key":"aw=="}`, 200, "")
				})
				founders[2].start()
				founders[2].writesWithin(c.election * 9 / 10)
			})
		})
	}
}

func (m *member) writesWithin(limit time.Duration) {
	m.c.t.Helper()
	began := time.Now()
	m.put("k", "written")
	if took := time.Since(began); took > limit {
		m.c.t.Errorf("the first write at %v took %v", m, took)
	}
}
