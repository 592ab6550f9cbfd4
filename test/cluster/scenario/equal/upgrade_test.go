//go:build long

package consistency

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func etcd(t *testing.T) cluster.Binary {
	if chosen := cluster.Chosen(t); chosen.Kind == cluster.Etcd3 {
		return chosen
	}
	need.Test(t, need.Program("etcd"))
	return cluster.At(t, "etcd")
}

// leftWithoutKeys has 1.0.0 take etcd over and add two members, which get no v3 keys.
func leftWithoutKeys(t *testing.T) (c *cluster.Cluster, keeper *cluster.Member, joined []*cluster.Member) {
	release := cluster.At(t, server.Release(t, "1.0.0"))
	c, all := withKeys(t, cluster.Options{Size: 1, Binary: etcd(t), Insist: true})
	keeper = all[0]
	keeper.Stop()
	keeper.Become(release)
	keeper.Start()
	for range 2 {
		m := c.Add(keeper)
		m.Become(release)
		m.Start("--snapshot-count=2") // so that no later version can get the keys from the log
		if r, err := client(t, m).Get(server.Context(t), "k"); err != nil || r.Count != 0 {
			t.Fatalf("the release does not show its fault: %v, %v", r, err)
		}
	}
	for i := range 10 {
		keeper.MustPut("/n", fmt.Sprint(i))
	}
	return c, keeper, c.Without(keeper)
}

// upgrade stops all members, and starts this version on them.
func upgrade(members ...*cluster.Member) {
	for _, m := range members {
		m.Stop()
	}
	for _, m := range members {
		m.Become(cluster.Binary{})
		m.Launch(often)
	}
	for _, m := range members {
		m.AwaitLog("published")
	}
}

func TestMajorityWithoutDatabase(t *testing.T) {
	t.Parallel()
	c, keeper, joined := leftWithoutKeys(t)
	upgrade(joined[0], joined[1], keeper)
	for _, m := range joined {
		server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 503, "lacks the v3 keys")
	}
	alarms(t, keeper, 2)
	c.AwaitLeader(keeper)
	hasKey(t, keeper)
	for _, m := range joined {
		replace(c, m, keeper)
	}
	hasKey(t, c.Members()...)
	alarms(t, keeper, 0)
	if strings.Contains(keeper.Log(), "CORRUPT: this member") {
		t.Error("the member with the keys was blamed")
	}
}

func TestMajorityWithLaterDatabase(t *testing.T) {
	t.Parallel()
	c, keeper, joined := leftWithoutKeys(t)
	// All are at the same revision afterwards, with one key each.
	const createIfMissing = `{"compare":[{"key":"aw==","target":"CREATE","create_revision":0}],
		"success":[{"request_put":{"key":"aw==","value":"eA=="}}]}`
	must.Return(t)(joined[0].Request(cluster.Patience, "POST", "/v3/kv/txn", createIfMissing))
	upgrade(joined[0], joined[1], keeper)
	keeper.AwaitLog("this member may have the only copy")
	for _, m := range c.Members() {
		alarms(t, m, 3)
		server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 200, good)
	}
	hasKey(t, keeper)
}

func TestNoFalseAlarmAfterEtcd(t *testing.T) {
	t.Parallel()
	c, all := withKeys(t, cluster.Options{Size: 3, Binary: etcd(t)})
	all[2].Stop()
	all[2].Start("--snapshot-count=2")
	c.AwaitLeader()
	ctx, kv := server.Context(t), client(t, all[0])
	all[0].MustPut("/bytes", "\xff\xfe")
	must.Return(t)(kv.UserAdd(ctx, "user", "password"))
	must.Return(t)(kv.RoleAdd(ctx, "role"))
	must.Return(t)(kv.Grant(ctx, 600))
	churn := func() { // errors are those of elections
		_, _ = all[0].Put("/churn", "x")
		_, _ = kv.Put(ctx, "churn", "x")
		if r, err := kv.Delete(ctx, "churn"); err == nil {
			_, _ = kv.Compact(ctx, r.Header.Revision)
		}
	}
	churn()
	for _, m := range all {
		m.Stop()
		m.Become(cluster.Binary{})
	}
	c.LaunchAll(often)
	agree(t, all...)

	c.KeepWriting(0, func(int) { churn() })
	must.Return(t)(kv.Defragment(ctx, all[1].Endpoint))
	all[2].Kill()
	all[2].Start(often)
	c.AwaitLeader()
	late := c.Add(all[0])
	late.Become(cluster.Binary{})
	late.Start(often)
	agree(t, c.Members()...)
}

// TestDatabaseMovedAway: with the comparisons off, a member whose database was moved away at the
// takeover serves v3 only if the others have given theirs up, too.
func TestDatabaseMovedAway(t *testing.T) {
	t.Parallel()
	for moved, want := range map[int]string{1: "has them", 2: `"header"`} {
		c, all := withKeys(t, cluster.Options{Size: 2, Binary: etcd(t)})
		for i, m := range all {
			m.Stop()
			m.Become(cluster.Binary{})
			if i < moved {
				must.Succeed(t, os.Remove(filepath.Join(m.Dir, "member", "snap", "db")))
			}
		}
		reads := func(text string) {
			server.Until(t, "a v3 read says "+text, func() bool {
				r, err := all[0].Request(cluster.Patience, "POST", "/v3/kv/range", `{"key":"aw==","serializable":true}`)
				if err == nil && r.Status == 200 && text != `"header"` {
					t.Fatalf("the member has served %s", r.Body)
				}
				return err == nil && bytes.Contains(r.Body, []byte(text))
			})
		}
		all[0].Launch(unchecked, never)
		reads("too few members answer")
		all[1].Launch(unchecked, never)
		reads(want)
		c.AwaitLeader()
		server.AwaitAnswer(t, all[0].Endpoint+"/v2/keys/k", 200, good)
	}
}
