//go:build long

package offsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/bucket"
	"pando/test/harness/keys"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// writeNumber writes a key of a shared directory through one API or the other, with leases and
// compactions among them.
func writeNumber(ctx context.Context, v2 *keys.Client, v3 *clientv3.Client, n int64) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	key := fmt.Sprintf("/shared/%08d", n)
	if n%2 == 0 {
		a, err := v2.Do(ctx, "PUT", keys.Path(key), keys.Form("value", "v"))
		if err == nil && !a.OK() {
			err = errors.New(a.String())
		}
		return err
	}
	lease, err := v3.Grant(ctx, 3600)
	if err != nil {
		return err
	}
	put, err := v3.Put(ctx, key, "v", clientv3.WithLease(lease.ID))
	if err == nil && n%25 == 0 {
		_, err = v3.Compact(ctx, put.Header.Revision)
	}
	return err
}

func TestEveryDiskIsLost(t *testing.T) {
	t.Parallel()
	b, c := bucket.Start(t), three(t)
	all, flags := c.Members(), b.Flags("--backup-every=3s", "--snapshot-count=100")
	c.StartAll(flags...)
	server.Pando(t, "--endpoints", all[0].Endpoint, "share", "/shared")
	v2, v3 := keys.New(all[0].Endpoint, 1), content.Connect(t, all[1].Endpoint)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var written atomic.Int64
	stopWriter := server.Repeat(t, 20*time.Millisecond, func(int) {
		if writeNumber(ctx, v2, v3, written.Load()) == nil {
			written.Add(1)
		}
	})
	var safe int64
	for round := range 4 {
		if round > 0 {
			leader := c.AwaitLeader()
			leader.Kill()
			leader.Start(flags...)
		}
		server.Until(t, "writes", func() bool { return written.Load() > safe+30 })
		safe = written.Load()
		awaitUpload(t, processes(all...)...)
	}
	old := server.Do(t, all[0].Endpoint, "GET", "/v2/keys/")
	c.KillAll()
	cancel()
	stopWriter()

	highest := inspect(t, b)
	for _, m := range all {
		must.Succeed(t, os.RemoveAll(m.Dir))
	}
	for _, m := range all { // a member that was added later has no token, or another one
		m.Launch(b.Flags("--restore=latest", "--initial-cluster-state=existing", "--initial-cluster-token="+m.Name)...)
	}
	c.AwaitReady(all...)
	for _, s := range all {
		got, err := content.Connect(t, s.Endpoint).Get(server.Context(t), "/shared/", clientv3.WithPrefix())
		must.Succeed(t, err)
		a := server.Do(t, s.Endpoint, "GET", "/v2/keys/shared?quorum=true")
		if got.Count < safe || len(a.Node.Nodes) != len(got.Kvs) {
			t.Fatalf("%d keys were safe; v3 has %d, and v2 %d", safe, got.Count, len(a.Node.Nodes))
		}
		for n, kv := range got.Kvs {
			if string(kv.Key) != fmt.Sprintf("/shared/%08d", n) || (kv.Lease == 0) != (n%2 == 0) {
				t.Fatalf("key number %d is %v", n, kv)
			}
		}
		if a.Index < highest.Index+1e7 || uint64(got.Header.Revision) < highest.V3.Revision+1e9 {
			t.Errorf("index %d and revision %d follow %+v", a.Index, got.Header.Revision, highest)
		}
		if id := "X-Etcd-Cluster-Id"; a.Header.Get(id) == old.Header.Get(id) {
			t.Error("the cluster has its old ID")
		}
	}
}

// The first member restores, the second joins it without a leader, and the third joins both.
func TestMembersComeOneByOne(t *testing.T) {
	for _, repair := range []string{"--repair=false", "--repair=true"} {
		t.Run(repair, func(t *testing.T) {
			t.Parallel()
			b, c := bucket.Start(t), three(t)
			first, second, late := c.Members()[0], c.Members()[1], c.Members()[2]
			single(t, b).Kill()
			flags := b.Flags("--restore=latest", repair)
			first.Launch(flags...)
			first.Process().AwaitLog(t, restored, "serving peer requests")
			second.Launch(flags...)
			server.AwaitReady(t, processes(first, second)...)
			expectValue(t, second.Process(), "first")
			second.MustPut("/k", "second")
			awaitUpload(t, processes(first, second)...)
			late.Start(b.Flags(repair)...) // which needs no flag
			expectValue(t, late.Process(), "second")

			late.Kill() // and its disk is lost, while it has the flag
			must.Succeed(t, os.RemoveAll(late.Dir))
			late.Launch(flags...)
			if repair == "--repair=false" {
				late.Process().AwaitLog(t, "nothing is restored", "mount its disk")
				return
			}
			server.AwaitReady(t, late.Process())
			expectValue(t, late.Process(), "second")
		})
	}
}

func TestSelfManagedKeepsItsCA(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	old := managed.Start(t, 3, b.Flags()...)
	const value = "a value that nobody may read"
	certificates := t.TempDir()
	old[0].Pando(t, "cert", "app", "--allow", "/app", "--out", certificates)
	old[0].Pando(t, "set", "/app/k", value)
	token := old[0].Token(t)
	poll(t, "the key in the bucket", func() bool { return len(b.Objects("base")) > 0 && inspect(t, b).Keys == 1 })
	for _, m := range old {
		m.Kill()
	}
	caKey, err := os.ReadFile(filepath.Join(old[0].CertificateDir(), "ca.key"))
	must.Succeed(t, err)
	for _, name := range b.Objects("") {
		stored := string(b.Get(name))
		if !strings.HasPrefix(stored, "age-encryption.org/") || strings.Contains(stored, value) ||
			strings.Contains(stored, strings.Split(string(caKey), "\n")[2]) {
			t.Errorf("%s is readable", name)
		}
	}
	initial := server.Options{Name: "a", Bootstrap: []string{"--init"}, Args: b.Flags()}
	a := managed.Launch(t, initial)
	a.Exits(t, 1, "--restore latest")

	flags := b.Flags("--restore=latest")
	early := managed.Join(t, "b", token, flags...)
	early.AwaitLog(t, "waiting for the cluster")
	a.Options.Args = flags
	a.Restart(t)
	app := managed.HTTP(t, managed.TLS(t, certificates, "app"))
	serves := func(m *managed.Member) {
		m.Await(t)
		server.Until(t, m.Name+" to serve the old certificate", func() bool {
			_, body, _ := server.Fetch(app, "GET", m.Endpoint+"/v2/keys/app/k?quorum=true", "")
			return strings.Contains(body, value)
		})
	}
	// A second --init makes no second cluster.
	serves(a)
	serves(early)
	initial.Name, initial.Args = "c", flags
	second := managed.Launch(t, initial)
	serves(second)
	second.Said(t, "admitted to the cluster")
	a.Said(t, restored, "revoked")
	for _, m := range []*managed.Member{a, early} {
		m.Kill()
		m.Restart(t)
		serves(m)
	}
	a.Said(t, "drop the flag")

	dir := filepath.Join(t.TempDir(), "data")
	out, _ := server.TryPando(t, "restore", b.URL, "--backup-key", b.Key, "--data-dir", dir)
	if !strings.Contains(out, "revoked") || !strings.Contains(out, "keeps the CA") {
		t.Errorf("no warning: %s", out)
	}
	serves(managed.Launch(t, server.Options{Name: "d", Dir: dir, Bootstrap: []string{"--init"}}))
}

func TestTimesGiveTheStatesOfThen(t *testing.T) {
	t.Parallel()
	b, random := bucket.Start(t), seeds.Rand(t)
	s := single(t, b, "--backup-every=2s", "--backup-keep=0")
	v3 := content.Connect(t, s.Endpoint)
	var times []string
	for n := range 8 {
		server.Put(t, s.Endpoint, fmt.Sprint("/d/", n), "v")
		_, err := v3.Put(server.Context(t), fmt.Sprint(n), "v")
		must.Succeed(t, err)
		timing.Hold(time.Duration(random.IntN(500)) * time.Millisecond)
		_, err = v3.UserAddWithOptions(server.Context(t), fmt.Sprint("u", n), "", &clientv3.UserAddOptions{NoPassword: true})
		must.Succeed(t, err)
		timing.Hold(100 * time.Millisecond)
		times = append(times, now())
	}
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/d?recursive=true")
	awaitUpload(t, s)
	for n, at := range times {
		got, want := inspect(t, b, "--at", at), uint64(n+1)
		if got.Keys != want+1 || got.V3.Keys != want || got.V3.Users != want {
			t.Errorf("after step %d: %+v", n, got)
		}
	}
	server.Pando(t, "--endpoints", s.Endpoint, "undo", "/d", "--from", b.URL, "--backup-key", b.Key, "--to", times[2], "--yes")
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/d"); !a.OK() || len(a.Node.Nodes) != 3 {
		t.Errorf("after the undo: %v", a)
	}
}

func TestForgottenFlagAndSecondRestore(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b)
	firstTimeline := now()
	server.Put(t, s.Endpoint, "/k", "at the stop")
	_ = s.Stop() // it ends by the signal
	o := server.Options{Args: b.Flags("--restore=latest"), Peer: server.FreeAddr(t)}
	s = server.Start(t, o)
	expectValue(t, s, "at the stop")
	awaitUpload(t, s)
	s.Kill()

	waiting := server.Launch(t, o)
	waiting.AwaitLog(t, "may have been forgotten")
	must.Succeed(t, os.Rename(s.Dir, waiting.Dir)) // the disk arrives
	server.AwaitReady(t, waiting)
	index := server.Put(t, waiting.Endpoint, "/k", "third").Index
	awaitUpload(t, waiting)
	waiting.Kill()

	waiting = server.Launch(t, o)
	waiting.AwaitLog(t, "may have been forgotten")
	waiting.Kill()
	s = server.Start(t, server.Options{Args: b.Flags("--restore", timeAfter(t, "--restore", waiting.Log()))})
	expectValue(t, s, "third")

	dir := filepath.Join(t.TempDir(), "data")
	server.Pando(t, "restore", b.URL, "--backup-key", b.Key, "--at", firstTimeline, "--data-dir", dir)
	s = server.Start(t, server.Options{Dir: dir})
	expectValue(t, s, "first")
	if got := server.Put(t, s.Endpoint, "/k", "").Index; got < index+1e7 {
		t.Errorf("index %d follows %d", got, index)
	}
}

// Both times lie after the last write of an idle cluster.
func TestSecondAttemptAtAnEarlierTime(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b)
	early := now()
	awaitUpload(t, s)
	server.Put(t, s.Endpoint, "/k", "too late")
	awaitUpload(t, s)
	late := now()
	awaitUpload(t, s)
	s.Kill()

	s = server.Start(t, server.Options{Args: b.Flags("--restore", late)})
	expectValue(t, s, "too late")
	awaitUpload(t, s)
	s.Kill()
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags()}) // which drops the flag
	awaitUpload(t, s)
	s.Kill()

	// Another machine may still have the first attempt's flag when its disk is late.
	server.Launch(t, server.Options{Args: b.Flags("--restore", late)}).Exits(t, 1, "no chain covers", "nearest", "--at")
	expectValue(t, server.Start(t, server.Options{Args: b.Flags("--restore", early)}), "first")
}

func TestKillsDuringARestore(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	s := single(t, b)
	server.Pando(t, "bench", "fill", "--endpoints", s.Endpoint, "--keys=5000", "--clients=32")
	server.Put(t, s.Endpoint, "/k", "last")
	awaitUpload(t, s)
	s.Kill()
	o := server.Options{Dir: t.TempDir(), Peer: server.FreeAddr(t), Args: b.Flags("--restore=latest")}
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(o.Dir, name))
		return err == nil
	}
	for _, sign := range []string{"restore.tmp/state.snap", "restore.snap.new", "restore.snap", "member.pando-new"} {
		s = server.Launch(t, o)
		for ctx := server.Context(t); ctx.Err() == nil && s.Running() && !has("member"); timing.Hold(time.Millisecond) {
			if found, _ := filepath.Glob(filepath.Join(o.Dir, sign)); found != nil {
				break
			}
		}
		s.Kill()
	}
	expectValue(t, server.Start(t, o), "last")
}
