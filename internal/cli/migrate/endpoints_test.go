package migrate

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/internal/network/endpoint/identity"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// serveEtcd2 starts a stub of a member of etcd 2.3. All routes have the same response.
func serveEtcd2(t *testing.T, cluster, id, members string) (url string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(identity.ClusterHeader, cluster)
		fmt.Fprintf(w, `{"etcdserver":"2.3.8","etcdcluster":"2.3.0","health":"true","id":%q,"members":[%s]}`, id, members)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// Outside the members' network, their advertised URLs lead elsewhere.
func TestCheckFromOutsideNeedsAnEndpointForEachMember(t *testing.T) {
	members := fmt.Sprintf(`{"id":"1","clientURLs":[%[1]q]},{"id":"2","clientURLs":[%[1]q]},{"id":"3","clientURLs":[%[1]q]}`,
		serveEtcd2(t, "other", "9", ""))
	cfg := client.Config{Timeout: time.Minute}
	for i, want := range []Way{Unknown, Unknown, Live} {
		cfg.Endpoints = append(cfg.Endpoints, serveEtcd2(t, "own", fmt.Sprint(i+1), members))
		facts, err := Ask(t.Context(), cfg)
		must.Succeed(t, err)
		if got := Judge(facts).Move; got != want {
			t.Errorf("with %d endpoints, the move is %q, want %q", i+1, got, want)
		}
	}
}

// An HTTP balancer passes /version on, but no gRPC.
func TestCheckFailsAtOnceWithoutGRPC(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}`)
	}))
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err := Ask(ctx, client.Config{Endpoints: []string{s.URL}, Timeout: time.Minute})
	if ctx.Err() != nil || !strings.Contains(fmt.Sprint(err), "a member's own client URL") {
		t.Errorf("the error is %v, and that of the context is %v", err, ctx.Err())
	}
}

// etcd gives anybody a snapshot in spite of v2's passwords. That job stops even while v2 has no key.
func TestCheckSaysThatABackupJobNeedsALogin(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	s := server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	expect := func(want bool, source ...string) {
		t.Helper()
		out, _ := server.TryPando(t, append([]string{"migrate", "check"}, source...)...)
		if strings.Contains(out, "give backup jobs --user root") != want {
			t.Errorf("with %q, want a note of the login: %t\n%s", source, want, out)
		}
	}
	expect(false, "--endpoints", s.Endpoint)
	c := clitest.ClientOf(t, s)
	must.Succeed(t, c.AddUser(t.Context(), "root", "pw"), c.EnableAuth(t.Context()))
	expect(true, "--endpoints", s.Endpoint)
	server.Do(t, s.Endpoint, "GET", "/v2/keys/?quorum=true") // the log now shows that the switch is committed
	expect(true, "--data-dir", s.Dir)
}
