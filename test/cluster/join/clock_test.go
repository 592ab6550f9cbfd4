//go:build long

package join

import (
	"bytes"
	"testing"
	"time"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// A founder serves, and admits others, once its clock is right. Until then commands name the clock.
func TestFoundedWithAWrongClock(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, by := range map[string]time.Duration{"1970": time.Until(time.Unix(60, 0)), "ahead": 3 * day} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clock := server.NewFaultSocket()
			m := managed.Launch(t, server.Options{
				Name: "m1", Bootstrap: []string{"--init"},
				Binary: server.BuildFaults(t), Env: []string{clock.Env(server.Faults{Clock: by})},
			})
			m.Await(t)
			out, err := m.Command(t, "ls").CombinedOutput()
			if by > 0 && err != nil || by < 0 && !bytes.Contains(out, []byte("Check the clocks")) {
				t.Errorf("with the wrong clock: %v\n%s", err, out)
			}
			must.Succeed(t, clock.Set(server.Faults{}))
			server.Until(t, "the founder serves", func() bool { return m.Command(t, "ls").Run() == nil })
			other := managed.Join(t, "m2", m.Token(t))
			other.Await(t)
			other.Pando(t, "set", "/a", "1", "--ttl", "600")
		})
	}
}
