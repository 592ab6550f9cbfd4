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

	"pando/test/harness/server"
)

// TestNoSpace: etcd's alarm holds at Pando, whose own quota is far away, until somebody disarms it.
func TestNoSpace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	etcds := s.begin(2)
	a, b := etcds[0], etcds[1]
	s.exchange(b, runsPando)
	s.exchange(a, s.etcd, "--quota-backend-bytes", "500000")
	s.lead(b)
	s.ask(a, "a full database", func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Put(ctx, "big", strings.Repeat("x", 600_000)); !errors.Is(err, rpctypes.ErrNoSpace) {
			return fmt.Errorf("the put: %v", err)
		}
		return nil
	})
	s.awaitPage(b, "/health", http.StatusServiceUnavailable, "NOSPACE")
	if _, err := s.stranger(b).Put(s.ctx, "k", "1"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("a put at Pando: %v", err)
	}
	if list, err := s.stranger(b).AlarmList(s.ctx); err != nil || len(list.Alarms) != 1 || list.Alarms[0].MemberID != a.id {
		t.Errorf("the alarms: %v, %v", list, err)
	}
	if _, err := s.stranger(b).AlarmDisarm(s.ctx, &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	s.agree()
	s.awaitPage(b, "/health", http.StatusOK, "true")
}

// TestCorruption: etcd's periodic check passes beside Pando. A Pando with another value stops.
func TestCorruption(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--logger", "zap")
	etcds := s.begin(3)
	a, c := etcds[0], etcds[2]
	s.put(a, "k", "the right value")
	s.exchange(c, runsPando)
	s.exchange(a, s.etcd, "--experimental-corrupt-check-time", "1s", "--experimental-initial-corrupt-check")
	s.lead(a)
	s.agree()
	a.AwaitLog(t, "initial corruption checking passed", `"number-of-peers-checked":2`)
	if list, err := s.stranger(a).AlarmList(s.ctx); err != nil || len(list.Alarms) > 0 {
		t.Errorf("the alarms: %v, %v", list, err)
	}
	s.exchange(a, s.etcd)
	s.stop(c)
	replaceValue(t, filepath.Join(c.Dir, "member/snap/db"), "the right value", "the wrong value")
	s.launch(c, runsPando)
	c.Exits(t, 1, "v3 keys differ from those of the etcd members")
	s.put(a, "k", "later")
}

// TestCompactionWithoutKeys: a member that still compacts an empty store does not differ.
func TestCompactionWithoutKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	etcds := s.begin(3)
	a, c := etcds[0], etcds[2]
	do := func(ops ...clientv3.Op) {
		s.ask(a, "a transaction", func(ctx context.Context, client *clientv3.Client) error {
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
	s.exchange(c, runsPando)
	s.stop(c)
	if _, err := s.stranger(a).Compact(s.ctx, s.put(a, "k", ""), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	do(deleteAll)
	s.start(c, runsPando)
	s.agree()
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
	s := newSite(t)
	etcds := s.begin(2)
	a, b := etcds[0], etcds[1]
	s.put(a, "k", "1")
	s.exchange(b, runsPando)
	s.awaitPage(b, "/v2/keys/", http.StatusNotFound, "")
	file, dir, peer := filepath.Join(t.TempDir(), "backup"), t.TempDir()+"/data", server.FreeAddr(t)
	run(t, 0, "backup "+file+" --endpoints "+b.Endpoint)
	run(t, 0, fmt.Sprintf("restore %s --data-dir %s --initial-cluster default=http://%s --initial-advertise-peer-urls http://%[3]s", file, dir, peer))
	restored := &node{Server: server.Start(t, server.Options{Dir: dir, Peer: peer}), clients: map[string]*clientv3.Client{}}
	if got, err := s.stranger(restored).Get(s.ctx, "k"); err != nil || got.Count != 1 {
		t.Errorf("restored: %v, %v", got, err)
	}
	server.Put(t, restored.Endpoint, "/k", "1")
	run(t, 0, "migrate status --endpoints "+restored.Endpoint, "No live move")
	run(t, 0, "share /s --endpoints "+restored.Endpoint)
}
