package history

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func start(t *testing.T, dir string, args ...string) (*server.Server, user) {
	s := server.Start(t, server.Options{Dir: dir, Args: append(args, "--bcrypt-cost=4")})
	return s, user{t: t, endpoint: s.Endpoint}
}

func TestWhatHappenedToAKey(t *testing.T) {
	t.Parallel()
	s, u := start(t, "")
	ctx, c := t.Context(), u.v3()
	u.as("made:up").do(2, "PUT /v2/keys/d/a value=1", "PUT /v2/keys/d/a value=2&prevValue=1", "PUT /v2/keys/ttl value=1&ttl=500")
	u.do(4, "PUT /v2/keys/d/a value=3&prevValue=1")
	u.do(2, slices.Repeat([]string{"PUT /v2/keys/ttl refresh=true&ttl=500", "PUT /v2/keys/ttl value=1&ttl=500"}, 3)...)
	u.do(2, "PUT /v2/keys/ttl refresh=true&ttl=0", "DELETE /v2/keys/d?recursive=true")

	must.Return(t)(c.Txn(ctx).If(clientv3.Compare(clientv3.Version("k/a"), ">", 0)).Then(clientv3.OpPut("k/then", "")).
		Else(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("k/a", ""), clientv3.OpDelete("k/missing")}, nil)).Commit())
	deleted, err := c.Delete(ctx, "k", clientv3.WithFromKey())
	must.Succeed(t, err)
	u.do(2, `POST /v3/kv/put {"key":"ay9h"}`, "PUT /v2/shares/s", "PUT /v2/keys/s/a value=1")
	lease, err := c.Grant(ctx, 500)
	must.Succeed(t, err)
	must.Return(t)(c.Put(ctx, "/s/a", "2", clientv3.WithLease(lease.ID)))
	must.Return(t)(c.Revoke(ctx, lease.ID))
	server.Until(t, "the expiry", func() bool { return !server.Do(t, s.Endpoint, "GET", "/v2/keys/ttl").OK() })

	must.Succeed(t, s.Stop())
	_, u = start(t, s.Dir)
	u.want("/d/a", "v2 set /d/a; v2 compareAndSwap /d/a; v2 delete /d")
	u.want("/ttl", "v2 set /ttl; v2 refresh /ttl; v2 refresh /ttl; v2 expire /ttl (nobody)")
	u.want("--v3 -r k", "v3 put k/a; v3 delete k; v3 put k/a")
	u.want("/s/a", "v2 set /s/a; v3 set /s/a; v3 revoke /s/a")
	u.want("--v3 /s/a", "v2 put /s/a; v3 put /s/a; v3 revoke /s/a")
	out, _ := u.pando("history", "--v3", "--since", "1d", "-o", "json", "k/a")
	if r := decodeLines(t, out)[1]; r.Index != uint64(deleted.Header.Revision) || r.Count != 1 || r.Member != "default" {
		t.Errorf("the deletion at revision %d is %+v", deleted.Header.Revision, r)
	}
	if out, hint := u.pando("history", "k/a"); out != "" || !strings.Contains(hint, "add --v3") {
		t.Errorf("%q, %q", out, hint)
	}
	if out, _ := u.pando("history", "--since", "2200-01-01"); out != "" {
		t.Errorf("records from the future: %s", out)
	}
}

func TestAnEmptyDirectoryTakesNoKeyAlong(t *testing.T) {
	t.Parallel()
	s, u := start(t, "")
	u.do(2, "PUT /v2/keys/d/k", "DELETE /v2/keys/d/k", "DELETE /v2/keys/d?dir=true",
		"PUT /v2/keys/d dir=true", "DELETE /v2/keys/d?recursive=true", "PUT /v2/keys/d dir=true&ttl=0")
	expired := func() bool { return !server.Do(t, s.Endpoint, "GET", "/v2/keys/d").OK() }
	server.Until(t, "the expiry of the empty directory", expired)
	u.want("/d/k", "v2 set /d/k; v2 delete /d/k")
	u.want("/d", "v2 delete /d; v2 set /d; v2 delete /d; v2 set /d; v2 expire /d (nobody)")

	u.do(2, "PUT /v2/keys/d/k", "PUT /v2/keys/d dir=true&prevExist=true&ttl=0")
	server.Until(t, "the expiry of the directory with its key", expired)
	u.want("/d/k", "v2 set /d/k; v2 delete /d/k; v2 set /d/k; v2 expire /d (nobody)")
}

// TestConcurrentWriters takes the path on which responses are held without a goroutine.
func TestConcurrentWriters(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s, u := start(t, "")
	const writers, each = 16, 20
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			for range each {
				r, _ := http.NewRequest("PUT", fmt.Sprint(s.Endpoint, "/v2/keys/", w), nil)
				r.Header.Set("X-Forwarded-For", fmt.Sprint("/", w))
				if answer, err := http.DefaultClient.Do(r); err == nil {
					answer.Body.Close()
				}
			}
		})
	}
	all.Wait()
	records, _ := u.history("-r /")
	if len(records) != writers*each || slices.ContainsFunc(records, func(r client.Record) bool { return r.ForwardedFor != r.Key }) {
		t.Errorf("%d records: %+v", len(records), records)
	}
}

func TestUsersAndSecrets(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	s, u := start(t, "", "--audit-log", log, "--slow-request=1ms")
	const odd = "\x1b[2J\n<b>\xff\u202e"
	ctx, c := t.Context(), u.v3()
	root, ann := u.as("root:secret-r"), u.as("ann:secret-a")
	must.Return(t)(c.UserAdd(ctx, "root", "secret-r"))
	must.Return(t)(c.UserGrantRole(ctx, "root", "root"))
	must.Return(t)(c.UserAdd(ctx, "ann", "secret-a"))
	must.Return(t)(c.AuthEnable(ctx))
	for _, refused := range []user{u, ann} {
		refused.do(4, "GET /v2/history?key=/a", "GET /v2/top")
	}
	must.Return(t)(root.v3().Put(ctx, odd, "secret-value"))
	if _, err := ann.v3().Delete(ctx, odd); err == nil {
		t.Error("ann may delete")
	}
	root.do(2, `PUT /v2/auth/users/root {"user":"root","password":"secret-r"}`, "PUT /v2/auth/enable", "PUT /v2/keys/a value=secret-value")
	u.as("root:secret-wrong").do(4, "PUT /v2/keys/a")

	const shown = "\x1b[2J <b>\ufffd\u202e"
	const everything = "v3 user-add root; v3 user-change root; v3 user-add ann; v3 auth-enable; " +
		"v2 refused /v2/history; v2 refused /v2/top; v2 refused /v2/history ann; v2 refused /v2/top ann; " +
		"v3 put " + shown + " root; v3 refused " + shown + " ann; " +
		"v2 user-add root root; v2 role-add guest root; v2 auth-enable root; v2 set /a root; v2 refused /a root"
	root.want("", everything)
	table, _ := root.pando("history", "--v3", odd)
	if strings.Count(table, "\n") != 3 || strings.Count(table, `\x1b[2J\n<b>\xff\u202e`) != 2 {
		t.Errorf("the table is %q", table)
	}
	must.Succeed(t, s.Stop())
	lines, _ := os.ReadFile(log)
	if got := summary(decodeLines(t, string(lines))); got != everything || strings.ContainsAny(string(lines), "\x1b<") {
		t.Errorf("the audit log is %s", lines)
	}
	files, _ := filepath.Glob(filepath.Join(s.Dir, "member", "audit", "*"))
	for _, name := range append(files, log) {
		if text, _ := os.ReadFile(name); strings.Contains(string(text), "secret") || strings.Contains(string(text), "$2a$") {
			t.Errorf("%s has a secret: %q", name, text)
		}
	}
}

func TestASlowRequestNamesItsUserAndThePasswordCheck(t *testing.T) {
	t.Parallel()
	// At the least cost, a fast machine checks a password within the millisecond.
	s := server.Start(t, server.Options{Args: []string{"--slow-request=1ms", "--bcrypt-cost=9"}})
	u := user{t: t, endpoint: s.Endpoint}
	u.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable")
	u.as("root:r").do(2, "PUT /v2/keys/a")
	s.AwaitLog(t, `"user": "root", "password": "`)
}

func TestTop(t *testing.T) {
	t.Parallel()
	s, u := start(t, "", "--audit-size=0")
	ctx, c := t.Context(), u.v3()
	watch, err := http.Get(s.Endpoint + "/v2/keys/w?wait=true")
	must.Succeed(t, err)
	defer watch.Body.Close()
	for _, key := range []string{"a", "b"} {
		<-c.Watch(ctx, key, clientv3.WithCreatedNotify())
	}
	top := func() map[string]client.Load {
		var loads []client.Load
		out, _ := u.pando("top", "--once", "-o", "json")
		must.Succeed(t, json.Unmarshal([]byte(out), &loads))
		byAPI := map[string]client.Load{}
		for _, l := range loads {
			byAPI[l.Address+" "+l.API] = l
		}
		return byAPI
	}
	server.Eventually(t, "the load, before it ages", func() error {
		u.do(2, "PUT /v2/keys/a value="+strings.Repeat("x", 5000), "GET /v2/keys/a")
		must.Return(t)(c.Put(ctx, "c", strings.Repeat("x", 5000)))
		must.Return(t)(c.Get(ctx, "c"))
		loads := top()
		for api, watches := range map[string]int64{"v2": 1, "v3": 2} {
			if l := loads["127.0.0.1 "+api]; l.Watches != watches || l.Requests < 2 || l.Bytes < 10_000 {
				return fmt.Errorf("%+v", loads)
			}
		}
		return nil
	})
	watch.Body.Close()
	c.Close()
	server.Until(t, "the end of the watches", func() bool {
		loads := top()
		return loads["127.0.0.1 v2"].Watches == 0 && loads["127.0.0.1 v3"].Watches == 0
	})
	if _, gaps := u.history("/a"); !strings.Contains(gaps, "--audit-size is 0") {
		t.Errorf("the history is off, and says %q", gaps)
	}
	u.do(4, "GET /v2/history?since=soon", "GET /v2/history?last=0", "GET /v2/history?api=v4", "PUT /v2/top")
}
