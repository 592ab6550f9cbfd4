//go:build long

package etcd3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// TestNoSpace: etcd's alarm holds at Pando, whose own quota is far away, until somebody disarms it.
func TestNoSpace(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 2)
	a, b := g.Members()[0], g.Members()[1]
	g.exchange(b, g.pando)
	g.exchange(a, g.etcd, "--quota-backend-bytes", "500000")
	g.lead(b)
	g.ask(a, "a full database", func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Put(ctx, "big", strings.Repeat("x", 600_000)); !errors.Is(err, rpctypes.ErrNoSpace) {
			return fmt.Errorf("the put: %v", err)
		}
		return nil
	})
	g.awaitPage(b.Endpoint+"/health", http.StatusServiceUnavailable, "NOSPACE")
	if _, err := g.at(b).Put(g.ctx, "k", "1"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("a put at Pando: %v", err)
	}
	if list, err := g.at(b).AlarmList(g.ctx); err != nil || len(list.Alarms) != 1 || list.Alarms[0].MemberID != g.ids[a] {
		t.Errorf("the alarms: %v, %v", list, err)
	}
	if _, err := g.at(b).AlarmDisarm(g.ctx, &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	g.agree()
	g.awaitPage(b.Endpoint+"/health", http.StatusOK, "true")
}

// TestCorruption: etcd's periodic check passes beside Pando. A Pando with another value stops.
func TestCorruption(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 3, "--logger", "zap")
	a, c := g.Members()[0], g.Members()[2]
	g.put(a, "k", "the right value")
	g.exchange(c, g.pando)
	g.exchange(a, g.etcd, "--experimental-corrupt-check-time", "1s", "--experimental-initial-corrupt-check")
	g.lead(a)
	g.agree()
	a.Process().AwaitLog(t, "initial corruption checking passed", `"number-of-peers-checked":2`)
	if list, err := g.at(a).AlarmList(g.ctx); err != nil || len(list.Alarms) > 0 {
		t.Errorf("the alarms: %v, %v", list, err)
	}
	g.exchange(a, g.etcd)
	c.Stop()
	replaceValue(t, filepath.Join(c.Dir, "member/snap/db"), "the right value", "the wrong value")
	launch(c, g.pando)
	c.Process().Exits(t, 1, "v3 keys differ from those of the etcd members")
	g.put(a, "k", "later")
}

// TestCompactionWithoutKeys: a member that still compacts an empty store does not differ.
func TestCompactionWithoutKeys(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 3)
	a, c := g.Members()[0], g.Members()[2]
	do := func(ops ...clientv3.Op) {
		g.ask(a, "a transaction", func(ctx context.Context, client *clientv3.Client) error {
			_, err := client.Txn(ctx).Then(ops...).Commit()
			return err
		})
	}
	var puts []clientv3.Op
	for i := range 125 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(i), ""))
	}
	for range 800 {
		do(puts...)
	}
	deleteAll := clientv3.OpDelete("", clientv3.WithPrefix())
	do(deleteAll)
	g.exchange(c, g.pando)
	c.Stop()
	if _, err := g.at(a).Compact(g.ctx, g.put(a, "k", ""), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	do(deleteAll)
	start(c, g.pando)
	g.agree()
	if strings.Contains(c.Log(), "members differ") {
		t.Error("a false alarm")
	}
}

// replaceValue changes a value in a database to another of the same length.
func replaceValue(t *testing.T, file, old, changed string) {
	t.Helper()
	db, err := bolt.Open(file, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		keys := tx.Bucket([]byte("key"))
		cursor := keys.Cursor()
		for k, v := cursor.First(); k != nil; k, v = cursor.Next() {
			if bytes.Contains(v, []byte(old)) {
				return keys.Put(k, bytes.Replace(v, []byte(old), []byte(changed), 1))
			}
		}
		return errors.New("no such value")
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestBackup: what is restored from a backup under the mark is an ordinary cluster of Pandos.
func TestBackup(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 2)
	a, b := g.Members()[0], g.Members()[1]
	g.put(a, "k", "1")
	g.exchange(b, g.pando)
	g.awaitPage(b.Endpoint+"/v2/keys/", http.StatusNotFound, "")
	file := filepath.Join(t.TempDir(), "backup")
	run(t, 0, "backup "+file+" --endpoints "+b.Endpoint)
	pandos := cluster.New(t, cluster.Options{Size: 1, Direct: true})
	pandos.Restore(file)
	restored := pandos.Members()[0]
	if got, err := g.at(restored).Get(g.ctx, "k"); err != nil || got.Count != 1 {
		t.Errorf("restored: %v, %v", got, err)
	}
	server.Put(t, restored.Endpoint, "/k", "1")
	run(t, 0, "migrate status --endpoints "+restored.Endpoint, "No live move")
	run(t, 0, "share /s --endpoints "+restored.Endpoint)
}
