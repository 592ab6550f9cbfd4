package v3

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/test/harness/server"
)

// TestNotStartedMember: a member that never ran does not hold up the first v3 write.
func TestNotStartedMember(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	ctx := server.Context(t)
	if status, text := server.Post(t, s.Endpoint+"/v2/members", `{"peerURLs":["http://127.0.0.1:1"]}`); status != http.StatusCreated {
		t.Fatalf("%d %s", status, text)
	}
	if _, err := connect(t, s).Put(ctx, "a", "1"); err != nil {
		t.Errorf("a put beside a member that never ran: %v", err)
	}
}

// TestPasswordsOfV2: a server with passwords does not open the v3 API to everybody unless it is told to.
func TestPasswordsOfV2(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	ctx := server.Context(t)
	for _, path := range []string{"/v2/auth/users/root", "/v2/auth/enable"} {
		server.Send(t, http.MethodPut, s.Endpoint+path, `{"user":"root","password":"secret"}`)
	}
	if _, err := connect(t, s).Put(ctx, "a", "1"); err == nil || !strings.Contains(err.Error(), "--enable-v3") {
		t.Errorf("a put without a password: %v", err)
	}
	s.Kill()
	if _, err := connect(t, start(t, s.Dir)).Put(ctx, "a", "1"); err != nil {
		t.Error(err)
	}
}

func TestCompactionBeforeTheFirstKeyIsRemembered(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	ctx := server.Context(t)
	if _, err := connect(t, s).Compact(ctx, 1); err != nil {
		t.Fatal(err)
	}
	s.Kill()
	c := connect(t, start(t, s.Dir))
	if r, err := c.Put(ctx, "a", "1"); err != nil || r.Header.Revision != 2 {
		t.Fatal(r, err)
	}
	if _, err := c.Compact(ctx, 1); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("the second compaction: %v", err)
	}
}

// TestNothingWithoutWrites: reads and watches make no database, and without the flag nothing of the API is served.
func TestNothingWithoutWrites(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := connect(t, s)
	if _, err := c.Get(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	<-c.Watch(ctx, "a", clientCreated)
	if _, err := c.Compact(ctx, 2); !errors.Is(err, rpctypes.ErrFutureRev) {
		t.Fatal(err)
	}
	if _, err := c.Txn(ctx).Commit(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(s.Dir + "/member/snap/db"); !os.IsNotExist(err) {
		t.Errorf("there is a database: %v", err)
	}
	s.Kill()
	s = server.Start(t, server.Options{Dir: s.Dir, Args: []string{"--enable-v3=false"}})
	short, cancel := context.WithCancel(ctx)
	defer cancel()
	c = connect(t, s)
	connected := c.ActiveConnection()
	connected.Connect()
	for connected.WaitForStateChange(short, connected.GetState()) && connected.GetState().String() != "TRANSIENT_FAILURE" {
		if connected.GetState().String() == "READY" {
			t.Fatal("the API is served without the flag")
		}
	}
}

// TestFirstWritesTogether: whoever comes while the database is being made waits for it.
func TestFirstWritesTogether(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	c := connect(t, s)
	ctx := server.Context(t)
	done := make(chan error)
	for i := range 40 {
		go func() {
			var err error
			if i%2 == 0 {
				_, err = c.Put(ctx, "a", "1")
			} else {
				_, err = c.Get(ctx, "a")
			}
			done <- err
		}()
	}
	for range 40 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if r, err := c.Get(ctx, "a"); err != nil || r.Kvs[0].Version != 20 {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestVersionForPeers: once there are v3 keys, who asks a member in order to join is told that it takes a later version. By that
// pandos without the v3 API stay away, and say why.
func TestVersionForPeers(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	version := func() string {
		t.Helper()
		var v struct{ Etcdserver string }
		server.GetJSON(t, s.Peer+"/version", &v)
		return v.Etcdserver
	}
	if v := version(); v != "2.3.8" {
		t.Errorf("%q before the first v3 write", v)
	}
	if _, err := connect(t, s).Put(t.Context(), "a", ""); err != nil {
		t.Fatal(err)
	}
	if v := version(); !strings.HasPrefix(v, "3.") || !strings.Contains(v, "in fact pando") {
		t.Errorf("%q after it", v)
	}
}

// TestHashOfNoKeys: members can be compared before the first write, and have the hash that etcd has later for that revision.
func TestHashOfNoKeys(t *testing.T) {
	t.Parallel()
	client := connect(t, start(t, ""))
	endpoint := client.Endpoints()[0]
	before, err := client.HashKV(t.Context(), endpoint, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Put(t.Context(), "a", "1"); err != nil {
		t.Fatal(err)
	}
	after, err := client.HashKV(t.Context(), endpoint, before.Header.Revision)
	if err != nil {
		t.Fatal(err)
	}
	if before.Hash != after.Hash || before.HashRevision != after.HashRevision || before.CompactRevision != after.CompactRevision {
		t.Errorf("got %v, and later %v", before, after)
	}
}
