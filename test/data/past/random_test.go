//go:build long

package past

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// randomKey is one of few, so that keys and directories meet. /shared belongs to both APIs.
func randomKey(r *rand.Rand) string {
	key := []string{"/shared", "/own"}[r.IntN(2)]
	for range 1 + r.IntN(3) {
		key += "/" + []string{"a", "b", "_c", "d e"}[r.IntN(4)]
	}
	return key
}

// randomStep sends one request, which may well be refused. Without timers nothing gets a TTL.
func (u *user) randomStep(r *rand.Rand, timers bool) {
	key, value := randomKey(r), fmt.Sprint(r.IntN(1000))
	switch choice := r.IntN(13); {
	case choice < 3:
		_, _ = u.v2.Set(u.ctx, key, value, client.SetOptions{})
	case choice == 3:
		_, _ = u.v2.Set(u.ctx, key, "", client.SetOptions{Dir: true})
	case choice == 4:
		_, _ = u.v2.CreateInOrder(u.ctx, key, value, 0)
	case choice == 5:
		_, _ = u.v2.Delete(u.ctx, key, client.DeleteOptions{Recursive: true})
	case choice == 6:
		_, _ = u.v3.Delete(u.ctx, key, clientv3.WithPrefix())
	case choice == 7:
		_, _ = u.v3.Txn(u.ctx).Then(clientv3.OpPut(key, value), clientv3.OpPut(randomKey(r), value)).Commit()
	case choice == 8 && timers:
		_, _ = u.v2.Set(u.ctx, key, value, client.SetOptions{TTL: time.Second, Dir: r.IntN(3) == 0})
	case choice == 9 && timers:
		if lease, err := u.v3.Grant(u.ctx, 2); err == nil {
			_, _ = u.v3.Put(u.ctx, key, value, clientv3.WithLease(lease.ID))
		}
	default:
		_, _ = u.v3.Put(u.ctx, key, value)
	}
}

func TestThePastIsWhatReadsGave(t *testing.T) {
	t.Parallel()
	r := seeds.Rand(t)
	o := server.Options{Client: server.FreeAddr(t), Args: []string{"--snapshot-count=23"}}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	trees, exports := map[uint64]string{}, map[int64]string{}
	for step := range 400 {
		switch step {
		case 30, 330:
			if r.IntN(2) == 0 || u.command("share", "/shared", "--keep", "v3", "--force").Run() != nil { // v2 cannot hold all keys
				u.pando(0, "", "share", "/shared", "--keep", "v2", "--force")
			}
		case 300:
			keep := []string{"v2", "v3"}[r.IntN(2)]
			server.Eventually(t, "the end, once the other API's keys have expired", func() error {
				return u.v2.EndShareKeeping(u.ctx, "/shared", keep)
			})
		case 120, 240:
			s.Kill()
			o.Dir = s.Dir
			s = server.Start(t, o)
			u = connect(t, s.Endpoint)
		}
		u.randomStep(r, true)
		tree, err := u.v2.Get(u.ctx, "/", everything)
		u.ok(nil, err)
		trees[tree.Index] = text(tree.Node)
		if step%20 == 19 {
			all, err := u.v3.Get(u.ctx, "", clientv3.WithPrefix())
			u.ok(nil, err)
			var lines strings.Builder
			for _, kv := range all.Kvs {
				fmt.Fprintf(&lines, "%s\t%s\n", kv.Key, kv.Value)
			}
			exports[all.Header.Revision] = lines.String()
		}
	}
	for index, want := range trees {
		then, _, err := u.v2.GetAt(u.ctx, "/", client.AtIndex(index), everything)
		if u.ok(nil, err); then.Index != index || text(then.Node) != want {
			t.Fatalf("at index %d (answered with %d):\n%s\nwant:\n%s", index, then.Index, text(then.Node), want)
		}
		if all := then.Node.Nodes; len(all) > 0 { // this replay has digests of all other values
			one := all[index%uint64(len(all))]
			part, _, err := u.v2.GetAt(u.ctx, one.Key, client.AtIndex(index), everything)
			if u.ok(nil, err); text(part.Node) != text(one) {
				t.Fatalf("at index %d:\n%s\nwant:\n%s", index, text(part.Node), text(one))
			}
		}
	}
	for revision, want := range exports {
		if got, _ := u.command("get", "--v3", "-r", "/", "--at", revision).Output(); string(got) != want {
			t.Fatalf("at revision %d:\n%s\nwant:\n%s", revision, got, want)
		}
	}
}

func TestUndoOfRandomHistories(t *testing.T) {
	t.Parallel()
	r := seeds.Rand(t)
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	u.pando(0, "", "share", "/shared")
	for round := range 10 {
		for range 20 {
			u.randomStep(r, false)
		}
		index, before := u.set("/round", fmt.Sprint(round)), u.content("/")
		put, err := u.v3.Put(u.ctx, "round", "")
		u.ok(nil, err)
		for range 30 {
			u.randomStep(r, false)
		}
		u.set("/round", "over")
		u.ok(u.v3.Put(u.ctx, "round", "over"))
		if round%2 == 1 {
			u.pando(0, "", "undo", "--v3", "/", "--yes", "--before", put.Header.Revision+1)
			u.pando(0, "", "diff", "--v3", "/", "--at", put.Header.Revision)
			continue
		}
		u.pando(0, "", "undo", "/", "--yes", "--before", index+1)
		if after := u.content("/"); after != before {
			t.Fatalf("round %d:\n%s\nwant:\n%s", round, after, before)
		}
	}
}

// Each question about the past has the records of shared writes copied, here while they are written.
func TestThePastOfABusyShare(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	u.pando(0, "", "share", "/s")
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for i := range 300 {
				if _, err := u.v3.Put(u.ctx, fmt.Sprint("/s/", w, "/", i), "v"); err != nil {
					t.Error(err)
				}
			}
		})
	}
	stop := server.Repeat(t, time.Millisecond, func(int) { _, _ = u.v2.Moment(u.ctx, client.At{}, "") })
	writers.Wait()
	stop()
	u.pando(0, "2400 to create", "undo", "/s", "--dry-run", "--before", u.removeAll("/s"))
}
