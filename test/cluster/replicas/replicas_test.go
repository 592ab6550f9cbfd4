//go:build long

package replicas

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestTwelveJoinAtOnce(t *testing.T) {
	all := managed.Start(t, 1)
	token := all[0].Token(t)
	for i := 2; i <= 12; i++ {
		all = append(all, managed.Join(t, fmt.Sprint("m", i), token))
	}
	for _, m := range all { // twelve processes need more than the usual patience on a busy machine
		server.Await(t, m.Name+" serves", 4*server.Patience, func() error {
			if !strings.Contains(m.Log(), "ready to serve client requests") {
				return errors.New("not yet")
			}
			return nil
		})
	}
	r := awaitRoles(t, all[0], all, 5)
	replica := r.replicas[0]
	awaitRoles(t, replica, all, 5)
	if list := replica.Pando(t, "member", "list"); strings.Count(list, " role=replica\n") != 7 {
		t.Errorf("v2 lists:\n%s", list)
	}
	learners := 0
	for _, m := range valueOf(v3(t, replica).MemberList(patiently(t)))(t).Members {
		if m.IsLearner {
			learners++
		}
	}
	if learners != 7 {
		t.Errorf("v3 lists %d learners", learners)
	}

	// The voters go on without any replica, and those catch up afterwards.
	for _, m := range r.replicas {
		m.Signal(syscall.SIGSTOP)
	}
	writer := v3(t, r.leader)
	for i := range 20 {
		valueOf(writer.Put(patiently(t), "k", fmt.Sprint(i)))(t)
	}
	for _, m := range r.replicas {
		m.Signal(syscall.SIGCONT)
	}
	for _, m := range all {
		if got := valueOf(v3(t, m).Get(patiently(t), "k"))(t).Kvs; len(got) != 1 || string(got[0].Value) != "19" {
			t.Errorf("%s reads %v", m.Name, got)
		}
		if log := m.Log(); strings.Contains(log, "CORRUPT") || strings.Contains(log, "failed to find") {
			t.Errorf("%s complains:\n%s", m.Name, log)
		}
	}
}

func TestReplicaServesBothAPIs(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2)
	r := awaitRoles(t, all[1], all, 1)
	voter, replica := r.leader, r.replicas[0]
	t.Run("v2", func(t *testing.T) { servesV2(t, v2(t, voter), v2(t, replica)) })
	t.Run("v3", func(t *testing.T) { servesV3(t, v3(t, voter), v3(t, replica)) })
	t.Run("login", func(t *testing.T) {
		ctx, root := patiently(t), v3(t, replica)
		valueOf(root.UserAdd(ctx, "ann", "secret"))(t)
		valueOf(root.UserGrantRole(ctx, "ann", "root"))(t)
		ann := content.ConnectWith(t, clientv3.Config{
			Endpoints: []string{replica.Endpoint}, TLS: replica.Root(t), Username: "ann", Password: "secret",
		})
		defer ann.Close()
		valueOf(ann.Put(ctx, "ann", "1"))(t)
		must.Succeed(t, ann.Sync(ctx)) // etcd's client leaves learners out
		if got := ann.Endpoints(); !slices.Equal(got, []string{voter.Endpoint}) {
			t.Errorf("the endpoints are %v", got)
		}
		valueOf(ann.Put(ctx, "ann", "2"))(t)
	})
	t.Run("it is ready, and cannot be promoted by hand", func(t *testing.T) {
		web := managed.HTTP(t, replica.Root(t))
		server.Until(t, "/readyz", func() bool {
			answer := valueOf(web.Get(replica.Endpoint + "/readyz"))(t)
			defer answer.Body.Close()
			return answer.StatusCode == http.StatusOK
		})
		c := v3(t, replica)
		id := valueOf(c.Status(patiently(t), replica.Endpoint))(t).Header.MemberId
		if _, err := c.MemberPromote(patiently(t), id); err == nil || !strings.Contains(err.Error(), "--voters") {
			t.Errorf("the promotion: %v", err)
		}
	})
	t.Run("its backup is restored", func(t *testing.T) {
		file, dir := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
		replica.Pando(t, "--no-sync", "backup", file)
		replica.Pando(t, "restore", file, "--data-dir", dir)
		restored := managed.Launch(t, server.Options{Name: "new", Dir: dir, Bootstrap: []string{"--init"}})
		restored.Await(t)
		awaitRoles(t, restored, []*managed.Member{restored}, 1)
		if got := restored.Etcdctl(t, "get", "ann"); got != "ann\n2\n" {
			t.Errorf("it has %q", got)
		}
	})
}

func servesV2(t *testing.T, voter, replica *client.Client) {
	ctx := patiently(t)
	first := valueOf(replica.Set(ctx, "/k", "passed on", client.SetOptions{}))(t)
	watcher := replica.Watch("/k", client.WatchOptions{After: first.Node.ModifiedIndex})
	for i := range 20 {
		value := fmt.Sprint(i)
		valueOf(voter.Set(ctx, "/k", value, client.SetOptions{}))(t)
		if got := valueOf(replica.Get(ctx, "/k", client.GetOptions{Quorum: true}))(t).Node.Value; got != value {
			t.Fatalf("read %q after %q was written", got, value)
		}
		if got := valueOf(watcher.Next(ctx))(t).Node.Value; got != value {
			t.Fatalf("the watch shows %q, not %q", got, value)
		}
	}
}

func servesV3(t *testing.T, voter, replica *clientv3.Client) {
	ctx := patiently(t)
	lease := valueOf(replica.Grant(ctx, 600))(t).ID
	first := valueOf(replica.Put(ctx, "k", "passed on", clientv3.WithLease(lease)))(t)
	valueOf(replica.KeepAliveOnce(ctx, lease))(t)
	if left := valueOf(replica.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))(t); left.TTL <= 0 || len(left.Keys) != 1 {
		t.Errorf("the lease: %v", left)
	}
	events := replica.Watch(clientv3.WithRequireLeader(ctx), "k", clientv3.WithRev(first.Header.Revision+1))
	for i := range 20 {
		value := fmt.Sprint(i)
		valueOf(voter.Put(ctx, "k", value))(t)
		if got := valueOf(replica.Get(ctx, "k"))(t).Kvs; len(got) != 1 || string(got[0].Value) != value {
			t.Fatalf("read %v after %q was written", got, value)
		}
		if got := <-events; len(got.Events) != 1 || string(got.Events[0].Kv.Value) != value {
			t.Fatalf("the watch shows %v, not %q", got, value)
		}
	}
	valueOf(replica.Revoke(ctx, lease))(t)
}

// Only the first member has the flags, and it is the one that dies.
func TestReplicaReplacesADeadVoter(t *testing.T) {
	t.Parallel()
	first := managed.Start(t, 1, "--voters", "3", "--replace-after", "2s")[0]
	never := valueOf(v2(t, first).AddMember(patiently(t), []string{"https://" + server.FreeAddr(t)}))(t)
	all, token := []*managed.Member{first}, first.Token(t)
	for i := 2; i <= 5; i++ {
		all = append(all, managed.Join(t, fmt.Sprint("m", i), token))
	}
	for _, m := range all {
		m.Await(t)
	}
	awaitRoles(t, first, all, 3)
	first.Pando(t, "share", "/shared")
	first.Pando(t, "set", "/shared/k", "1")
	first.Pando(t, "share", "--end", "--keep", "v2", "/shared") // needs the level of this release
	says(t, first, "member list", never.ID+"[unstarted]")

	first.Kill()
	demoted := func(r roles) bool { return slices.Contains(r.replicas, first) }
	awaitRoles(t, all[1], all, 3, demoted)
	all[1].Pando(t, "set", "/shared/k", "2")
	server.Until(t, "the history has the lost vote", func() bool {
		out, _ := all[1].Command(t, "history").Output() // one member does not answer
		return strings.Contains(string(out), "member-demote")
	})
	first.Restart(t)
	first.Await(t)
	awaitRoles(t, first, all, 3) // on a busy machine it may have replaced another one already
	if got := first.Pando(t, "--no-sync", "get", "--quorum", "/shared/k"); got != "2\n" {
		t.Errorf("the old voter reads %q", got)
	}
}

func TestReplicaOutlivesTheQuorum(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2, "--replace-after", "1s")
	voter, replica := all[0], all[1]
	valueOf(v2(t, replica).Set(patiently(t), "/k", "1", client.SetOptions{}))(t)
	voter.Kill()
	replica.AwaitLog(t, "no quorum: only 0 of 1 voting members can be reached")
	says(t, replica, "--no-sync member list", "name=m2", "role=replica", "Only 0 of 1 voting members", "Missing: m1", "pando recover")
	if _, err := v2(t, replica).Set(patiently(t), "/other", "1", client.SetOptions{}); err == nil || !strings.Contains(err.Error(), "Missing: m1") {
		t.Errorf("a write: %v", err)
	}

	replica.Kill()
	replica.Options.Args = append(replica.Options.Args, "--force-new-cluster")
	replica.Restart(t)
	replica.Await(t)
	must.Succeed(t, os.RemoveAll(voter.Dir))
	voter.Options.Bootstrap = []string{"--join", replica.Token(t)}
	voter.Restart(t)
	voter.Await(t)

	replica.Kill()
	replica.Restart(t) // the flag was forgotten
	replica.Await(t)
	awaitRoles(t, replica, all, 1)
	if got := voter.Pando(t, "--no-sync", "get", "--quorum", "/k"); got != "1\n" {
		t.Errorf("read %q", got)
	}
}

// The only member that a replica knows is replaced while the replica is away.
func TestReplicaReturnsToUnknownMembers(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2)
	first, away, token := all[0], all[1], all[0].Token(t)
	firstID := valueOf(v2(t, first).Leader(patiently(t)))(t).ID
	away.Kill()
	for _, name := range []string{"m3", "m4"} {
		all = append(all, managed.Join(t, name, token))
		all[len(all)-1].Await(t)
	}
	awaitRoles(t, all[2], all, 3, func(r roles) bool { return r.replicas[0] == away })
	server.Until(t, "the removal", func() bool {
		_ = v2(t, all[2]).RemoveMember(patiently(t), firstID) // the list shows the outcome
		listed, _ := v2(t, all[2]).Members(patiently(t))
		return len(listed) == 3
	})
	first.Kill()
	away.Restart(t)
	away.AwaitLog(t, "joined while this one was away")
	awaitRoles(t, away, all[1:], 3)
}
