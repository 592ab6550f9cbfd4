package v3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// capped is a server that the kernel ends at 256 MiB of data. Pando takes half of that for its machine.
type capped struct {
	*server.Server
	t       *testing.T
	options server.Options
	client  *clientv3.Client
}

func startCapped(t *testing.T, args ...string) *capped {
	t.Helper()
	script := filepath.Join(t.TempDir(), "capped")
	server.WriteProgram(t, script, "#!/bin/sh\nulimit -d 262144 && exec '"+server.Build(t)+"' \"$@\"\n")
	c := &capped{t: t, options: server.Options{Binary: script, Args: append(args, unhurried)}}
	c.start()
	return c
}

// startInGroup starts a server in a real control group of 128 MiB.
func startInGroup(t *testing.T) *capped {
	t.Helper()
	script := filepath.Join(t.TempDir(), "capped")
	server.WriteProgram(t, script, "#!/bin/sh\necho $$ >"+need.MemoryGroup(t, 128<<20)+" && exec '"+server.Build(t)+"' \"$@\"\n")
	c := &capped{t: t, options: server.Options{Binary: script, Args: []string{unhurried}}}
	c.start()
	return c
}

func (c *capped) start() {
	c.t.Helper()
	c.Server = server.Start(c.t, c.options)
	c.options.Dir, c.client = c.Dir, connect(c.t, c.Server)
}

func (c *capped) crashAndStart() {
	c.t.Helper()
	c.Kill()
	c.start()
}

// load describes keys below /d.
type load struct {
	keys, nameBytes, valueBytes int
	lease                       clientv3.LeaseID
}

// put writes the keys of a load until the server refuses some.
func (c *capped) put(l load) error {
	perTxn := min(128, max(1, 500_000/(l.nameBytes+l.valueBytes)))
	padding, value := strings.Repeat("n", l.nameBytes-len("/d/12345678")), strings.Repeat("v", l.valueBytes)
	for first := 0; first < l.keys; first += perTxn {
		var puts []clientv3.Op
		for i := first; i < min(first+perTxn, l.keys); i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/d/%08d%s", i, padding), value, clientv3.WithLease(l.lease)))
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), patience)
		_, err := c.client.Txn(ctx).Then(puts...).Commit()
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// fill writes keys up to the bound.
func (c *capped) fill(l load) {
	c.t.Helper()
	l.keys = 2_000_000
	if err := c.put(l); !errors.Is(err, rpctypes.ErrNoSpace) {
		c.t.Fatalf("the puts ended with %v, want %v", err, rpctypes.ErrNoSpace)
	}
}

// fillV2 writes v2 keys up to their quota.
func (c *capped) fillV2() {
	c.t.Helper()
	form := "value=" + strings.Repeat("v", 30_000)
	var err error
	for err == nil {
		_, err = server.FetchOK(http.DefaultClient, "POST", c.Endpoint+"/v2/keys/v2", form, "Content-Type", "application/x-www-form-urlencoded")
	}
	if !strings.Contains(err.Error(), "Quota exceeded") {
		c.t.Fatalf("the v2 writes ended with %v, want the quota's error", err)
	}
}

func (c *capped) count() int64 {
	c.t.Helper()
	found, err := c.client.Get(server.Context(c.t), "/d/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	must.Succeed(c.t, err)
	return found.Count
}

// refuses checks that an operation is refused with the remedy, and deletes nothing.
func (c *capped) refuses(what string, op clientv3.Op) {
	c.t.Helper()
	before := c.count()
	if _, err := c.client.Do(server.Context(c.t), op); err == nil || !strings.Contains(err.Error(), "pando rm --v3 -r") {
		c.t.Fatalf("%s ended with %v, want a refusal that names pando rm", what, err)
	}
	if after := c.count(); after != before {
		c.t.Fatalf("%s has left %d keys, want all %d", what, after, before)
	}
}

func (c *capped) removeInSteps() {
	c.t.Helper()
	server.Pando(c.t, "--endpoints", c.Endpoint, "--timeout", patience.String(), "rm", "--v3", "-r", "/d")
	if left := c.count(); left != 0 {
		c.t.Fatalf("pando rm has left %d keys, want none", left)
	}
}

func (c *capped) compact() {
	c.t.Helper()
	latest, err := c.client.Get(server.Context(c.t), "/d")
	must.Succeed(c.t, err)
	_, err = c.client.Compact(server.Context(c.t), latest.Header.Revision, clientv3.WithCompactPhysical())
	must.Succeed(c.t, err)
}

var deleteAll = clientv3.OpDelete("/d/", clientv3.WithPrefix())

func TestKeysStopShortOfTheMemory(t *testing.T) {
	t.Parallel()
	for _, nameBytes := range []int{100, 10_000, 400_000} {
		t.Run(fmt.Sprintf("names of %d bytes", nameBytes), func(t *testing.T) {
			if nameBytes != 10_000 {
				need.Long(t)
			}
			c := startCapped(t)
			c.fill(load{nameBytes: nameBytes})
			c.AwaitLog(t, "of memory", "pando rm --v3 -r")
			c.crashAndStart()
			if _, err := c.client.Put(server.Context(t), "/more"+strings.Repeat("n", 500_000), ""); !errors.Is(err, rpctypes.ErrNoSpace) {
				t.Fatalf("a put after the restart ended with %v, want %v", err, rpctypes.ErrNoSpace)
			}
			c.refuses("a range deletion", deleteAll)
			c.refuses("a nested deletion", clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpTxn(nil, nil, []clientv3.Op{deleteAll})}, nil))
			c.compact()
			c.removeInSteps()
			c.crashAndStart()
			c.compact()
			must.Succeed(t, c.put(load{keys: 40, nameBytes: nameBytes}))
		})
	}
}

// The manual's remedy for a limit that the server cannot see is ulimit -d with twice that limit.
func TestUlimitStandsInForAHiddenLimit(t *testing.T) {
	t.Parallel()
	need.Full(t)
	script := filepath.Join(t.TempDir(), "capped")
	server.WriteProgram(t, script, "#!/bin/sh\necho $$ >"+need.MemoryGroup(t, 128<<20)+" && ulimit -d 262144 &&\n"+
		`exec unshare --mount sh -c 'mount -t tmpfs none /sys/fs/cgroup && exec "$0" "$@"' '`+server.Build(t)+"' \"$@\"\n")
	c := &capped{t: t, options: server.Options{Binary: script, Args: []string{unhurried}}}
	c.start()
	c.fill(load{nameBytes: 200})
	c.refuses("a range deletion", deleteAll)
	c.crashAndStart()
	c.removeInSteps()
}

func TestKeysThatComeAndGoAreNeverRefused(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t)
	padding := strings.Repeat("n", 100_000)
	for n := range 400 { // the names count twice as much as there is room for
		key := fmt.Sprint("/d/", n, padding)
		must.Return(t)(c.client.Put(server.Context(t), key, ""))
		must.Return(t)(c.client.Delete(server.Context(t), key))
	}
	server.AwaitAnswer(t, c.Endpoint+"/health", 200, "true")
}

func TestV2KeysFitBehindV3Keys(t *testing.T) {
	t.Parallel()
	need.Long(t)
	const machine = 128 << 20
	c := startCapped(t)
	c.fill(load{nameBytes: 10_000})
	c.fillV2()
	c.crashAndStart()
	used, bound := server.Metric(t, c.Endpoint, "pando_key_memory_bytes"), server.Metric(t, c.Endpoint, "pando_key_memory_limit_bytes")
	if used < 0.95*bound || bound > machine/8*5 {
		t.Errorf("%.0f of %.0f bytes are used, want nearly all of at most five eighths", used, bound)
	}
	if quota := server.Metric(t, c.Endpoint, "pando_v2_quota_bytes"); quota > machine/7 {
		t.Errorf("the v2 quota is %.0f bytes, want about an eighth of the memory", quota)
	}
	c.removeInSteps()
	server.Put(t, c.Endpoint, "/v2/more", strings.Repeat("v", 1<<20)) // the deleted names are in its way
}

func TestPreviousValuesHaveToFit(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t)
	must.Succeed(t, c.put(load{keys: 128, nameBytes: 11, valueBytes: 1 << 20}))
	c.refuses("a deletion with prev_kv", clientv3.OpDelete("/d/", clientv3.WithPrefix(), clientv3.WithPrevKV()))
	for what, opFor := range map[string]func(key string) clientv3.Op{
		"deletions with prev_kv": func(key string) clientv3.Op { return clientv3.OpDelete(key, clientv3.WithPrevKV()) },
		"puts with prev_kv":      func(key string) clientv3.Op { return clientv3.OpPut(key, "", clientv3.WithPrevKV()) },
		"puts with ignore_value": func(key string) clientv3.Op { return clientv3.OpPut(key, "", clientv3.WithIgnoreValue()) },
	} {
		var ops []clientv3.Op
		for i := range 128 {
			ops = append(ops, opFor(fmt.Sprintf("/d/%08d", i)))
		}
		c.refuses("128 "+what, clientv3.OpTxn(nil, ops, nil))
	}
	few, err := c.client.Delete(server.Context(t), "/d/0000000", clientv3.WithPrefix(), clientv3.WithPrevKV())
	if err != nil || len(few.PrevKvs) != 10 {
		t.Fatalf("a deletion of ten keys with prev_kv ended with %v, want their values", err)
	}
	_, err = c.client.Do(server.Context(t), deleteAll)
	must.Succeed(t, err)
}

func TestALeaseHasRoomToEnd(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t)
	granted, err := c.client.Grant(server.Context(t), 3600)
	must.Succeed(t, err)
	c.fill(load{nameBytes: 100, lease: granted.ID})
	c.crashAndStart()
	_, err = c.client.Revoke(server.Context(t), granted.ID)
	must.Succeed(t, err)
	c.crashAndStart()
	if left := c.count(); left != 0 {
		t.Fatalf("the lease has left %d keys, want none", left)
	}
}

// watchAll starts watchers of /d at a revision. The returned function waits for so many deletions at each.
func (c *capped) watchAll(watchers int, revision int64) (await func(deletions int)) {
	ctx := server.Context(c.t)
	var all []clientv3.WatchChan
	for range watchers {
		events := c.client.Watch(ctx, "/d/", clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithFilterPut(), clientCreated)
		<-events
		all = append(all, events)
	}
	return func(deletions int) {
		c.t.Helper()
		for _, events := range all {
			for seen := 0; seen < deletions; {
				r, open := <-events
				if !open || r.Err() != nil {
					c.t.Fatalf("a watch ended with %v after %d deletions, want %d", r.Err(), seen, deletions)
				}
				seen += len(r.Events)
			}
		}
	}
}

func TestWatchersDecideNothingAboutADeletion(t *testing.T) {
	t.Parallel()
	need.Long(t)
	const keys, watchers = 9000, 300
	c := startCapped(t)
	granted, err := c.client.Grant(server.Context(t), 3600)
	must.Succeed(t, err)
	must.Succeed(t, c.put(load{keys: keys, nameBytes: 12, lease: granted.ID}))
	await := c.watchAll(watchers, 0)
	must.Return(t)(c.client.Delete(server.Context(t), "/d/", clientv3.WithRange(fmt.Sprintf("/d/%08d", keys/2))))
	must.Return(t)(c.client.Revoke(server.Context(t), granted.ID))
	await(keys)
}

func TestWatchersResumeBeforeALargeDeletion(t *testing.T) {
	t.Parallel()
	need.Long(t)
	const keys, watchers = 9000, 300
	c := startCapped(t)
	must.Succeed(t, c.put(load{keys: keys, nameBytes: 12}))
	done, err := c.client.Do(server.Context(t), deleteAll)
	must.Succeed(t, err)
	c.crashAndStart()
	c.watchAll(watchers, done.Del().Header.Revision)(keys)
}

func TestMemoryLimitBoundsTheV3Keys(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := &capped{t: t, options: server.Options{Args: []string{unhurried, "--memory-limit=32"}}}
	c.start()
	tooMany := load{keys: 4000, nameBytes: 2000} // 22 MiB in the account
	for _, when := range []string{"at first", "after a restart"} {
		if err := c.put(tooMany); !errors.Is(err, rpctypes.ErrNoSpace) {
			t.Fatalf("%s, the puts ended with %v, want %v", when, err, rpctypes.ErrNoSpace)
		}
		c.AwaitLog(t, "raise any --memory-limit")
		c.options.Args = []string{unhurried, "--memory-limit=30"} // the keys are a little above their room, as after other members' puts
		c.crashAndStart()
	}

	// A member that begins with far too many keys, as after an upgrade, has to stay healthy and take writes.
	c.options.Args = []string{unhurried, "--memory-limit=22"}
	c.crashAndStart()
	c.AwaitLog(t, "does not bound the v3 keys")
	server.Pando(t, "--endpoints", c.Endpoint, "health")
	must.Succeed(t, c.put(tooMany))
}

// The heap is above the soft limit here, but far from the machine's memory. The keys are within the limit.
func TestAServerFarFromItsMemoryRefusesNothing(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t, "--memory-limit", "24")
	c.fillV2()
	for i := range 2000 {
		<-c.client.Watch(t.Context(), fmt.Sprintf("/other/%d/", i), clientv3.WithPrefix(), clientCreated)
	}
	must.Succeed(t, c.put(load{keys: 15_000, nameBytes: 60, valueBytes: 400}))
	listed, err := c.client.Get(server.Context(t), "/d/", clientv3.WithPrefix())
	if err != nil || len(listed.Kvs) != 15_000 {
		t.Fatalf("the list ended with %v, want all keys", err)
	}
	server.Pando(t, "--endpoints", c.Endpoint, "--timeout", patience.String(), "backup", filepath.Join(t.TempDir(), "backup"))
	_, err = c.client.Defragment(server.Context(t), c.Endpoint)
	must.Succeed(t, err)
	_, err = c.client.Do(server.Context(t), deleteAll)
	must.Succeed(t, err)
	must.Succeed(t, c.put(load{keys: 1, nameBytes: 60}))
	server.AwaitAnswer(t, c.Endpoint+"/health", 200, "true")
}

func TestV2CannotDeleteMoreSharedKeysThanFit(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t)
	server.Pando(t, "--endpoints", c.Endpoint, "share", "/d")
	must.Succeed(t, c.put(load{keys: 20_000, nameBytes: 800}))
	for _, path := range []string{"/v2/keys/d?recursive=true", "/v2/shares/d?keep=v2"} {
		_, err := server.FetchOK(http.DefaultClient, "DELETE", c.Endpoint+path, "")
		if err == nil || !strings.Contains(err.Error(), "pando rm --v3 -r") {
			t.Fatalf("DELETE %s ended with %v, want a refusal that names pando rm", path, err)
		}
	}
	c.removeInSteps()
}

// expireIn gives the v2 directory /d a TTL.
func (c *capped) expireIn(seconds string) *keys.Answer {
	return server.Do(c.t, c.Endpoint, "PUT", "/v2/keys/d", "dir", "true", "prevExist", "true", "ttl", seconds)
}

func TestASharedDirectoryHasRoomToExpire(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startCapped(t, "--ttl-grace=0")
	server.Pando(t, "--endpoints", c.Endpoint, "share", "/d")
	must.Succeed(t, c.put(load{keys: 20_000, nameBytes: 800}))
	if refused := c.expireIn("1"); !strings.Contains(string(refused.Body), "database space exceeded") {
		t.Fatalf("a TTL for more keys than can expire gets %v, want a refusal", refused)
	}
	c.removeInSteps()
	must.Succeed(t, c.put(load{keys: 1, nameBytes: 800}))
	if a := c.expireIn("3600"); !a.OK() {
		t.Fatalf("a TTL for one key gets %v", a)
	}
	c.fill(load{nameBytes: 800})
	if n := c.count(); n >= 20_000 {
		t.Errorf("%d keys fit below the TTL, want fewer than were refused before", n)
	}
	if a := c.expireIn("1"); !a.OK() {
		t.Fatalf("a further TTL gets %v", a)
	}
	server.Until(t, "the keys have expired", func() bool { return c.count() == 0 })
	c.crashAndStart()
	must.Succeed(t, c.put(load{keys: 1000, nameBytes: 800}))
}

// No snapshot covers these keys, so the start replays all their writes.
func TestAFullShareOfShortKeysStartsAgain(t *testing.T) {
	t.Parallel()
	need.Long(t)
	c := startInGroup(t)
	server.Pando(t, "--endpoints", c.Endpoint, "share", "/d")
	c.fill(load{nameBytes: 11})
	stored := c.count()
	c.crashAndStart()
	if found := c.count(); found != stored {
		t.Errorf("%d keys are left, want %d", found, stored)
	}
}
