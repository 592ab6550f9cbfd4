package treecmd_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestMirror: random writes while either side is killed and comes back. In the end both are the same, a key that is refreshed
// at the source has not gone at the destination, and Ctrl-C is success.
func TestMirror(t *testing.T) {
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	from, fromAgain := clitest.Restartable(t)
	to, toAgain := clitest.Restartable(t)
	source := clitest.ClientOf(t, from)
	destination := clitest.ClientOf(t, to)
	write := func() {
		key := fmt.Sprintf("/a/%d/%d", random.IntN(4), random.IntN(4))
		var err error
		if random.IntN(4) == 0 {
			_, err = source.Delete(t.Context(), key, client.DeleteOptions{})
		} else {
			_, err = source.Set(t.Context(), key, fmt.Sprint(random.IntN(1000)), client.SetOptions{})
		}
		if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
			t.Fatal(err)
		}
	}
	for range 20 {
		write()
	}
	if _, err := source.Set(t.Context(), "/a/lease", "held", client.SetOptions{TTL: time.Hour}); err != nil {
		t.Fatal(err)
	}
	mirror := clitest.Launch(t, "mirror", "--prune", from.Endpoint+"/a", to.Endpoint+"/b")
	same := func() error {
		want, err := clitest.Below(t, source, "/a")
		got, gotErr := clitest.Below(t, destination, "/b")
		if err = errors.Join(err, gotErr); err == nil && !maps.Equal(want, got) {
			err = fmt.Errorf("the source has %v, the destination %v", want, got)
		}
		return err
	}
	server.Await(t, "the copy", server.Patience, same)
	from.Kill()
	fromAgain()
	for range 50 {
		write()
	}
	to.Kill()
	for range 50 {
		write()
	}
	toAgain()
	server.Await(t, "both are the same after restarts", server.Patience, same)
	if all, err := clitest.Below(t, destination, "/b"); err != nil || all["/lease"] != "held" {
		t.Errorf("the lease is %q, %v", all["/lease"], err)
	}
	timing.Outrun(t, 2*time.Second, func(ttl *timing.Timer) error { return staysRefreshed(t, source, destination, ttl) })
	mirror.Signal(os.Interrupt)
	mirror.Exits(t, 0)
}

// staysRefreshed refreshes a key at the source for longer than its TTL. Refreshes are no events, yet
// the copy has to stay. It returns an error only if the key has expired because this test or the
// mirror was late. Anything else fails the test at once.
func staysRefreshed(t *testing.T, source, destination *client.Client, ttl *timing.Timer) error {
	key := fmt.Sprint("/refreshed", ttl.Seconds())
	original, o := timing.Timer{Length: ttl.Length}, client.SetOptions{TTL: ttl.Length}
	set := func(value string) error {
		err := original.Restart(func() error {
			_, err := source.Set(t.Context(), "/a"+key, value, o)
			return err
		})
		if err != nil && (!client.IsCode(err, client.CodeKeyNotFound) || original.Late() == nil) {
			t.Fatalf("at the source: %v", err)
		}
		return err
	}
	copied := func() error {
		_, err := destination.Get(t.Context(), "/b"+key, client.GetOptions{})
		if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
			t.Fatalf("at the destination: %v", err)
		}
		return err
	}
	if err := set("held"); err != nil {
		return err
	}
	o.Refresh, o.Exist = true, client.Present
	for range 12 {
		timing.Hold(ttl.Length / 8)
		if err := set(""); err != nil {
			return err
		}
	}
	err := copied()
	if err != nil { // a mirror that was only late writes the copy again while the original lives
		server.Until(t, "the copy is back", func() bool { return copied() == nil || set("") != nil })
	}
	return err
}
