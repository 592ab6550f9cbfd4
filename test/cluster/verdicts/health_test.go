//go:build long

package verdicts

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func isGRPC(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

// With --listen-client-http-urls, the advertised URLs close an HTTP connection, or respond with an error.
func TestHealthIsNotCheckedAtURLsForGRPC(t *testing.T) {
	for name, refuse := range map[string]http.HandlerFunc{
		"closed": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"404":    http.NotFound,
	} {
		for _, m := range []move{moves["one Pando beside 3.4"], moves["no etcd is left"]} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				forHTTP := make([]string, m.size())
				startWrappedStubs(t, m, func(s *stub) http.Handler {
					routes := s.routes()
					plain := httptest.NewServer(routes)
					t.Cleanup(plain.Close)
					forHTTP[s.number] = plain.URL
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						if isGRPC(r) {
							routes.ServeHTTP(w, r)
						} else {
							refuse(w, r)
						}
					})
				})
				if m.pandos < m.size() { // the v2 keys have to be compared with etcd's
					clitest.Says(t, 4, clitest.At(forHTTP[0], "migrate status"), "add its --listen-client-http-urls to --endpoints")
				}
				clitest.Says(t, 0, clitest.At(strings.Join(forHTTP, ","), "migrate status"), m.goOn(), "the health of m2: its URL serves only gRPC")
			})
		}
	}
}

// The listings show no key, because the only one is hidden.
func TestUncomparedMembersOfAClusterWithHiddenKeys(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.At(t, "etcd"), Direct: true, Insist: true, Args: []string{"--enable-v2"}})
	m := c.Members()[0]
	m.MustPut("/_hidden/k", "1")
	m.Stop()
	m.Become(cluster.Chosen(t))
	forHTTP := "http://" + server.FreeAddr(t)
	for _, step := range []struct {
		flags          []string
		endpoint, says string
		status         int
	}{
		{[]string{"--enable-v2=false"}, m.Endpoint, "--enable-v2", 4},
		{[]string{"--enable-v2=false", "--listen-client-http-urls", forHTTP}, forHTTP, m.Name, 4},
		{[]string{"--enable-v2", "--listen-client-http-urls", forHTTP}, forHTTP, "can be exchanged", 0},
	} {
		m.Launch(step.flags...)
		server.AwaitAnswer(t, step.endpoint+"/health", http.StatusOK, "true")
		server.Eventually(t, "the verdict", func() error {
			out, status := server.TryPando(t, "--endpoints", step.endpoint, "migrate", "status")
			if status != step.status || !strings.Contains(out, step.says) || (status != 0 && !strings.Contains(out, "v2 keys")) {
				return fmt.Errorf("with %q, the status is %d: %s", step.flags, status, out)
			}
			return nil
		})
		m.Stop()
	}
}

// These members have identified themselves too, and give no answer at /health either.
func TestFailingHealthStaysAnObstacle(t *testing.T) {
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	abort := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	onlyHealth := func(r *http.Request) bool { return r.URL.Path == "/health" }
	for name, c := range map[string]struct {
		affects func(*http.Request) bool // from the first request for /health on
		fail    http.HandlerFunc
	}{
		"/health hangs":   {onlyHealth, hang},
		"/health aborts":  {onlyHealth, abort},
		"/version too":    {func(r *http.Request) bool { return onlyHealth(r) || r.URL.Path == "/version" }, hang},
		"the member dies": {func(*http.Request) bool { return true }, abort},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			endpoint := startWrappedStubs(t, moves["one Pando beside 3.4"], func(s *stub) http.Handler {
				routes := s.routes()
				var broken atomic.Bool
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if s.number == 2 && onlyHealth(r) {
						broken.Store(true)
					}
					if broken.Load() && c.affects(r) {
						c.fail(w, r)
					} else {
						routes.ServeHTTP(w, r)
					}
				})
			})
			clitest.Says(t, 4, clitest.At(endpoint, "migrate status --timeout 3s"), "m2 is not healthy: /health does not respond", "Do not continue")
		})
	}
}
