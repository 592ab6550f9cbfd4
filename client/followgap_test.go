package client_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// stepper follows /a. Follow waits after each event, until the test asks for the next.
type stepper struct {
	t      *testing.T
	events chan string
	resume chan struct{}
}

func startStepper(t *testing.T, s *server.Server) stepper {
	f := stepper{t, make(chan string, 1), make(chan struct{})}
	c := clitest.ClientOf(t, s)
	var following sync.WaitGroup
	t.Cleanup(following.Wait)
	following.Go(func() {
		_ = c.Follow(t.Context(), "/a", client.FollowOptions{Recursive: true}, func(r *client.Response) error {
			f.events <- r.Action + " " + r.Node.Key
			select {
			case <-f.resume:
				return nil
			case <-t.Context().Done():
				return context.Canceled
			}
		})
	})
	awaitFollower(t, s)
	server.Put(t, s.Endpoint, "/a/begin", "1")
	<-f.events
	return f
}

func (f stepper) expect(want ...string) {
	f.t.Helper()
	for _, next := range want {
		f.resume <- struct{}{}
		select {
		case event := <-f.events:
			if event != next {
				f.t.Fatalf("Follow has told %q, want %q", event, next)
			}
		case <-time.After(server.Patience):
			f.t.Fatalf("Follow has told nothing, want %q", next)
		}
	}
}

func TestFollowInventsNoDeletionAfterAGap(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c, f := clitest.ClientOf(t, s), startStepper(t, s)
	server.Put(t, s.Endpoint, "/a/_hidden", "1")
	server.Put(t, s.Endpoint, "/a/expires/k", "1")
	must.Return(t)(c.Set(t.Context(), "/a/expires", "", client.SetOptions{Dir: true, Exist: client.Present, TTL: time.Second}))
	f.expect("set /a/_hidden", "set /a/expires/k", "update /a/expires", "expire /a/expires")

	for range 11 { // the history has 1000 events
		must.Return(t)(c.Txn(t.Context(), slices.Repeat([]client.Op{{Method: "POST", Key: "/other"}}, 100)...))
	}
	server.Put(t, s.Endpoint, "/a/last", "1")
	f.expect("set /a/last")
}

// No request fails, because the server is replaced while Follow waits for its caller.
func TestFollowNoticesAnotherState(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, restored := range []bool{true, false} {
		t.Run(fmt.Sprint("restored=", restored), func(t *testing.T) {
			t.Parallel()
			o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
			s, backup := server.Start(t, o), filepath.Join(t.TempDir(), "backup")
			clitest.Run(t, s, "set /a/kept 1", "backup "+backup)
			f := startStepper(t, s)
			s.Kill()
			o.Dir = filepath.Join(t.TempDir(), "new")
			if restored {
				server.Pando(t, "restore", backup, "--data-dir", o.Dir, "--bump-index", "100",
					"--initial-cluster", "default="+s.Peer, "--initial-advertise-peer-urls", s.Peer)
			}
			server.Start(t, o)
			if restored {
				f.expect("delete /a/begin")
			} else {
				f.expect("delete /a/kept", "delete /a/begin", "delete /a")
			}
		})
	}
}
