//go:build long

package history

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func at(t *testing.T, m *cluster.Member) user { return user{t: t, endpoint: m.Endpoint} }

func TestAnyMemberAnswersForAll(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	m := c.Members()
	root := func(i int) user { return at(t, m[i]).as("root:r") }
	v3 := at(t, m[2]).v3()
	lease, err := v3.Grant(t.Context(), 500)
	must.Succeed(t, err)
	must.Return(t)(v3.Put(t.Context(), "leased", "", clientv3.WithLease(lease.ID)))
	must.Return(t)(v3.Revoke(t.Context(), lease.ID))
	root(0).do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable", "PUT /v2/keys/d/a value=1")
	root(1).do(2, "DELETE /v2/keys/d?recursive=true")
	c.StopAll()
	c.StartAll()
	root(2).want("/d/a", "v2 set /d/a root; v2 delete /d root")
	root(0).want("--v3 leased", "v3 put leased; v3 revoke leased")

	// The peer port has no certificates, and all that a member says about itself is public.
	id, _ := strconv.ParseUint(m[0].ID(m[0]), 16, 64)
	body := fmt.Sprintf(`{"from":%d,"ticket":"made up","filter":{},"upTo":{"e":999}}`, id)
	question, _ := http.NewRequest("POST", "http://"+m[1].PeerAddress()+"/pando/audit/1", strings.NewReader(body))
	list, err := m[0].Request(cluster.Patience, "GET", "/v2/members", "")
	must.Succeed(t, err)
	question.Header = http.Header{
		"X-Etcd-Cluster-Id": list.Header["X-Etcd-Cluster-Id"], "X-Server-From": {m[0].ID(m[0])},
		"X-Server-Version": {"2.3.8"}, "X-Min-Cluster-Version": {"2.2.0"},
	}
	answer, err := http.DefaultClient.Do(question)
	must.Succeed(t, err)
	defer answer.Body.Close()
	if text, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusForbidden || len(text) > 0 {
		t.Errorf("the peer port answers %d %q", answer.StatusCode, text)
	}

	removed := m[1].ID(m[0])
	m[1].Pause()
	c.AwaitLeader(m[0], m[2])
	root(2).wantGap("/d/a", "v2 set /d/a root; v2 delete /d (nobody)", "member m1 did not answer")
	m[1].Kill()
	server.Until(t, "the removal", func() bool {
		status, _ := root(0).send("DELETE /v2/members/" + removed)
		return status == http.StatusNoContent || status == http.StatusGone
	})
	root(2).wantGap("/d/a", "v2 set /d/a root; v2 delete /d (nobody)", "member "+removed+" has been removed")
	if all, _ := root(2).history(""); !strings.Contains(summary(all), "v2 member-remove "+removed+" root") {
		t.Errorf("the removal is not among %s", summary(all))
	}
}

func TestAWriteNamesItsClientAfterThatHasLeft(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	server.Until(t, "a write whose client leaves, and which is applied", func() bool {
		c.Heal()
		leader := c.AwaitLeader()
		late := c.Without(leader)[0]
		c.Delay(leader, late, 400*time.Millisecond)
		key := "/k" + time.Now().Format("150405.000000")
		_, err := late.Do(150*time.Millisecond, "PUT", "/v2/keys"+key, url.Values{"value": {"1"}})
		if a, _ := leader.Get(key, "quorum", "true"); err == nil || a == nil || !a.OK() {
			return false
		}
		c.Heal()
		at(t, leader).want(key, "v2 set "+key)
		return true
	})
}

func TestACrashAndALease(t *testing.T) {
	t.Parallel()
	s, u := start(t, "")
	c := u.v3()
	lease, err := c.Grant(t.Context(), 500)
	must.Succeed(t, err)
	must.Return(t)(c.Put(t.Context(), "k", "", clientv3.WithLease(lease.ID)))
	server.Until(t, "a key that gets a short lease in time", func() bool {
		lease, err = c.Grant(t.Context(), 1)
		must.Succeed(t, err)
		_, err = c.Put(t.Context(), "k", "", clientv3.WithLease(lease.ID))
		return err == nil
	})
	server.Until(t, "the expiry", func() bool {
		records, _ := u.history("--v3 k")
		return summary(records) == "v3 put k; v3 put k; v3 expire k (nobody)"
	})
	u.do(2, "PUT /v2/keys/a")
	s.Kill()
	must.Succeed(t, os.RemoveAll(filepath.Join(s.Dir, "member", "audit"))) // as if none of it had been written
	_, u = start(t, s.Dir)
	u.do(2, "DELETE /v2/keys/a")
	if out, warnings := u.pando("history", "/a"); strings.Count(out, "/a") != 1 || !strings.Contains(warnings, "warning: the history has a gap") {
		t.Errorf("%q, %q", out, warnings)
	}
}
