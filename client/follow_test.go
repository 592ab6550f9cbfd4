package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// replica is a copy of /a that is made of nothing but what Follow tells.
type replica struct {
	sync.Mutex
	values map[string]string // without directories
	pause  sync.Mutex        // held: the follower is told nothing
}

func (r *replica) tell(event *client.Response) error {
	r.pause.Lock()
	defer r.pause.Unlock()
	r.Lock()
	defer r.Unlock()
	n := event.Node
	switch event.Action {
	case "delete", "expire", "compareAndDelete":
		maps.DeleteFunc(r.values, func(key, _ string) bool { return key == n.Key || strings.HasPrefix(key, n.Key+"/") })
	default:
		if n.Dir {
			return nil
		}
		r.values[n.Key] = n.Value
	}
	return nil
}

func listing(ctx context.Context, c *client.Client) (map[string]string, error) {
	all := map[string]string{}
	r, err := c.Get(ctx, "/a", client.GetOptions{Recursive: true, Quorum: true})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	r.Node.Walk(func(n *client.Node) {
		if !n.Dir {
			all[n.Key] = n.Value
		}
	})
	return all, nil
}

// awaitFollower waits until Follow watches. It does not tell what was written before that.
func awaitFollower(t *testing.T, s *server.Server) {
	t.Helper()
	server.Until(t, "the follower watches", func() bool {
		return strings.Contains(string(server.Do(t, s.Endpoint, "GET", "/v2/stats/store").Body), `"watchers":1`)
	})
}

// TestFollowLosesNothing: random writes, restarts, and pauses in which the history moves on. In the end the
// copy is the same as the original.
func TestFollowLosesNothing(t *testing.T) {
	need.Long(t)
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	addr := server.FreeAddr(t)
	s := server.Start(t, server.Options{Client: addr})
	options := server.Options{Client: addr, Dir: s.Dir, Peer: strings.TrimPrefix(s.Peer, "http://")}
	c, err := client.New(client.Config{Endpoints: []string{addr}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	copied := &replica{values: map[string]string{}}
	var following sync.WaitGroup
	following.Go(func() {
		if err := c.Follow(ctx, "/a", client.FollowOptions{Recursive: true}, copied.tell); !errors.Is(err, context.Canceled) {
			t.Errorf("Follow ended: %v", err)
		}
	})
	defer following.Wait()
	defer cancel()
	awaitFollower(t, s)
	write := func() {
		key := fmt.Sprintf("/a/%d/%d", random.IntN(5), random.IntN(5))
		var err error
		switch random.IntN(6) {
		case 0:
			_, err = c.Delete(ctx, key, client.DeleteOptions{})
		case 1:
			_, err = c.Delete(ctx, key[:4], client.DeleteOptions{Recursive: true})
		default:
			_, err = c.Set(ctx, key, fmt.Sprint(random.IntN(3)), client.SetOptions{})
		}
		if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
			t.Fatal(err)
		}
	}
	for range 4 {
		for range 50 {
			write()
		}
		copied.pause.Lock() // the follower misses what comes, and the history passes it
		for range 30 {
			write()
		}
		for i := range 1100 {
			if _, err := c.Set(ctx, "/other", fmt.Sprint(i), client.SetOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		copied.pause.Unlock()
		s.Kill()
		s = server.Start(t, options)
	}
	same := func() error {
		want, err := listing(ctx, c)
		copied.Lock()
		defer copied.Unlock()
		if err == nil && !maps.Equal(want, copied.values) {
			err = fmt.Errorf("the copy is %v, the original %v", copied.values, want)
		}
		return err
	}
	server.Await(t, "the copy is the original", 30*time.Second, same)
}

// TestFollowRepeatsNothing: after a gap only what has another value is told.
func TestFollowRepeatsNothing(t *testing.T) {
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	set := func(key, value string) {
		t.Helper()
		if _, err := c.Set(t.Context(), key, value, client.SetOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	set("/a/same", "1")
	set("/a/changed", "1")
	set("/a/gone", "1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events, release := make(chan string), make(chan struct{})
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() {
		_ = c.Follow(ctx, "/a", client.FollowOptions{Recursive: true}, func(r *client.Response) error {
			select {
			case events <- r.Action + " " + r.Node.Key + " " + r.Node.Value:
			case <-ctx.Done():
				return ctx.Err()
			}
			if r.Node.Key == "/a/begin" {
				<-release
			}
			return nil
		})
	})
	defer cancel()
	awaitFollower(t, s)
	set("/a/begin", "1")
	<-events
	set("/a/same", "1")
	set("/a/changed", "2")
	set("/a/new", "1")
	if _, err := c.Delete(t.Context(), "/a/gone", client.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	for range 1100 {
		set("/other", "x")
	}
	close(release)
	set("/a/zz", "1")
	var told []string
	for len(told) == 0 || told[len(told)-1] != "set /a/zz 1" {
		told = append(told, <-events)
	}
	want := []string{"delete /a/gone ", "set /a/changed 2", "set /a/new 1", "set /a/zz 1"}
	if fmt.Sprint(told) != fmt.Sprint(want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

func TestFollowBeginsWithThePresentKeys(t *testing.T) {
	t.Parallel()
	s, again := clitest.Restartable(t)
	c := clitest.ClientOf(t, s)
	var following sync.WaitGroup
	t.Cleanup(following.Wait)
	follow := func(trouble func(error)) (*replica, *atomic.Int32) {
		copied, listed := &replica{values: map[string]string{}}, new(atomic.Int32)
		o := client.FollowOptions{
			Recursive: true, Known: new(client.Response), Trouble: trouble, Listed: func() { listed.Add(1) },
			Skipped: func(why string) { t.Error(why) },
		}
		following.Go(func() {
			if err := c.Follow(t.Context(), "/a", o, copied.tell); t.Context().Err() == nil {
				t.Errorf("Follow ended: %v", err)
			}
		})
		return copied, listed
	}
	onMissing, listedMissing := follow(nil)
	awaitFollower(t, s)
	server.Put(t, s.Endpoint, "/a/d/old", "1")
	s.Kill()
	var away atomic.Bool
	onOutage, listedOutage := follow(func(error) { away.Store(true) })
	server.Until(t, "the second follower misses the cluster", away.Load)
	s = again()
	server.AwaitWatchers(t, s.Endpoint, 2)
	server.Put(t, s.Endpoint, "/a/new", "2")
	for _, copied := range []*replica{onMissing, onOutage} {
		server.Until(t, "the copy has both keys", func() bool {
			copied.Lock()
			defer copied.Unlock()
			return maps.Equal(copied.values, map[string]string{"/a/d/old": "1", "/a/new": "2"})
		})
	}
	if listedMissing.Load() != 1 || listedOutage.Load() != 1 {
		t.Errorf("Listed was called %d and %d times", listedMissing.Load(), listedOutage.Load())
	}
}

// TestGiveUpCountsFromTheFailure: the time without events before an outage does not count.
func TestGiveUpCountsFromTheFailure(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	o := client.FollowOptions{GiveUp: 200 * time.Millisecond}
	ended := make(chan error, 1)
	go func() { ended <- c.Follow(t.Context(), "/a", o, nil) }()
	awaitFollower(t, s)
	timing.Hold(o.GiveUp)
	killed := time.Now()
	s.Kill()
	err = <-ended
	if time.Since(killed) < o.GiveUp {
		t.Errorf("Follow gave up at once: %v", err)
	}
}

// A read below a key fails with "Not a directory". For Follow, that is a directory that does not exist yet.
func TestFollowBeginsBelowAKey(t *testing.T) {
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel()
	first, err := c.Set(ctx, "/a/b/k", "1", client.SetOptions{})
	must.Succeed(t, err)
	must.Return(t)(c.Delete(ctx, "/a", client.DeleteOptions{Recursive: true}))
	must.Return(t)(c.Set(ctx, "/a", "a key", client.SetOptions{}))

	told := errors.New("an event was told")
	o := client.FollowOptions{Recursive: true, After: first.Node.ModifiedIndex - 1}
	if err := c.Follow(ctx, "/a/b", o, func(*client.Response) error { return told }); err != told {
		t.Errorf("Follow ended before its first event: %v", err)
	}
}
