//go:build long

package repair

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

const (
	rounds         = 4
	thingsPerRound = 20
	keptBackups    = 2
	shortLife      = 3 * time.Second
)

// TestAgeing takes a cluster through equal rounds of churn, renewal and repair, beside a command that
// runs all the time. Nothing may grow after the first round.
func TestAgeing(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*life){"etcd's flags": (*life).beginWithFlags, "--init": (*life).beginWithInit} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := &life{t: t, files: t.TempDir()}
			begin(l)
			l.startWatcher()
			var first map[string]float64
			for round := range rounds {
				l.renewAfterWarning()
				l.churn(round)
				l.repair(round)
				server.Eventually(t, "exec-watch sees changes", func() error { return l.watcherSees(fmt.Sprint("round ", round)) })
				l.awaitRotation()
				if round == 0 {
					first = l.sizes()
				}
				server.Eventually(t, "nothing has grown", func() error { return growth(first, l.sizes()) })
			}
		})
	}
}

// slack has the metrics that must not grow. Goroutines and descriptors vary with the leadership and
// with idle connections, but by less than a leak of one for each thing would add.
var slack = map[string]float64{
	"pando_v2_bytes": 0, "pando_tree_keys": 0, "pando_watchers": 0, "etcd_debugging_mvcc_watcher_total": 0,
	"go_goroutines": 40, "process_open_fds": 24,
}

func (l *life) sizes() map[string]float64 {
	page, sizes := l.metrics(), map[string]float64{}
	for name := range slack {
		size, err := server.ParseMetric(page, name)
		must.Succeed(l.t, err)
		sizes[name] = size
	}
	return sizes
}

func growth(first, now map[string]float64) error {
	for name, allowed := range slack {
		if now[name] > first[name]+allowed {
			return fmt.Errorf("%s has grown from %v to %v", name, first[name], now[name])
		}
	}
	return nil
}

// churn creates and removes things whose names never come again.
func (l *life) churn(round int) {
	t, check := l.t, must.Return(l.t)
	for i := range thingsPerRound {
		ctx, name := server.Context(t), fmt.Sprint("thing-", round, "-", i)
		check(l.v2.Set(ctx, "/expiring/"+name, "v", client.SetOptions{TTL: time.Second}))
		check(l.v2.Set(ctx, name+"/state", "v", client.SetOptions{}))
		check(l.v2.Delete(ctx, name, client.DeleteOptions{Recursive: true}))
		server.Open(t, l.http, l.elder.Endpoint+"/v2/keys/"+name+"?wait=true").Body.Close()
		lock, err := l.v2.Lock(ctx, name, client.LockOptions{TTL: server.Patience})
		must.Succeed(t, err)
		must.Succeed(t, lock.Unlock())

		v3 := content.ConnectWith(t, clientv3.Config{Endpoints: []string{l.elder.Endpoint}, TLS: l.root})
		v3.Watch(ctx, name)
		lease, err := v3.Grant(ctx, 600)
		must.Succeed(t, err)
		check(v3.Put(ctx, "/shared/"+name, "v", clientv3.WithLease(lease.ID)))
		check(v3.Revoke(ctx, lease.ID))
		v3.Close()
	}
	server.Until(t, "the keys have expired", func() bool {
		left, err := l.v2.Get(t.Context(), "/expiring", client.GetOptions{})
		return err == nil && len(left.Node.Nodes) == 0
	})
}

// renewAfterWarning installs short certificates, and replaces them once the server has warned of each
// one. It returns after the short certificates have expired.
func (l *life) renewAfterWarning() {
	var end time.Time
	timing.Outrun(l.t, shortLife, func(timer *timing.Timer) error {
		before := len(l.elder.Log())
		kinds := l.issue(timer.Length + time.Second) // a certificate's end is rounded down
		end = time.Now().Add(timer.Length + time.Second)
		app := l.appClient()
		for _, kind := range kinds {
			server.Until(l.t, "a warning of the "+kind+" certificate", func() bool {
				// A scrape makes the server review its certificates. A failure shows as a missing warning.
				_, _, _ = server.Fetch(app, http.MethodGet, l.elder.Endpoint+"/metrics", "")
				return warnsOf(l.elder.Log()[before:], kind) || timer.Late() != nil
			})
		}
		return timer.Late()
	})
	l.issue(longLife)
	server.Until(l.t, "the short certificates have expired", func() bool { return time.Now().After(end) })
	server.Eventually(l.t, "the new certificates work", func() error {
		_, err := server.FetchOK(l.appClient(), http.MethodGet, l.elder.Endpoint+"/health", "")
		return err
	})
}

func warnsOf(log, kind string) bool {
	for line := range strings.Lines(log) {
		if strings.Contains(line, "a certificate must be renewed") && strings.Contains(line, `"certificate": "`+kind+`"`) {
			return true
		}
	}
	return false
}

// repair damages the patient's log, and waits until the patient votes again.
func (l *life) repair(round int) {
	t, m := l.t, l.patient
	marker := fmt.Sprint(value, round)
	must.Return(t)(l.v2.Set(server.Context(t), "/marker", marker, client.SetOptions{}))
	l.awaitRotation() // its writes follow the marker, so the damage is no torn write
	must.Succeed(t, m.Stop())
	server.Flip(t, m.Dir+"/member/wal/*.wal", marker)
	must.Succeed(t, os.RemoveAll(m.Dir+"/member.damaged")) // or a second repair within an hour is refused
	m.Restart(t)
	m.AwaitLog(t, repaired)
	l.awaitVoters()
}

// awaitRotation writes until the patient has replaced all of its backups.
func (l *life) awaitRotation() {
	t, pattern := l.t, l.patient.Dir+"/backups/*.snap"
	old, _ := filepath.Glob(pattern) // the pattern is valid
	server.Eventually(t, "the backups rotate", func() error {
		_, err := l.v2.Set(t.Context(), "/tick", "v", client.SetOptions{})
		now, _ := filepath.Glob(pattern)
		if len(now) != keptBackups || (len(old) > 0 && now[0] <= old[len(old)-1]) {
			return fmt.Errorf("the backups were %v, and are %v", old, now)
		}
		return err
	})
}
