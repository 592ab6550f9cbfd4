package admincmd_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// awaitStatus waits until `pando status` prints all the patterns. A busy machine may add problems,
// so the exit status is checked against the output.
func awaitStatus(t *testing.T, endpoints string, patterns ...string) {
	t.Helper()
	server.Eventually(t, "the status is as expected", func() error {
		out, status := server.TryPando(t, "status", "--timeout", "2s", "--endpoints", endpoints)
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("%q is missing:\n%s", pattern, out)
			}
		}
		if status > 1 || (status == 0) != strings.Contains(out, "No problems.") {
			t.Fatalf("exit status %d:\n%s", status, out)
		}
		t.Log(out)
		return nil
	})
}

// A member logs a client's repeated refusal once a minute. The test does not wait for that, and supplies the entries.
func TestStatusGivesALowerBoundForAClient(t *testing.T) {
	t.Parallel()
	endpoint := clitest.Intercepting(t, server.Start(t, server.Options{}), func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v2/top" {
			return false
		}
		fmt.Fprint(w, `{"recent":[{"level":"warn","message":"outdated and cleared","count":3,"clients":true},
			{"level":"warn","message":"slow sync","count":2}]}`)
		return true
	})
	out, _ := server.TryPando(t, clitest.At(endpoint, "status --no-sync")...)
	if !strings.Contains(out, "outdated and cleared (at least 3 times)") || !strings.Contains(out, "slow sync (2 times)") {
		t.Error(out)
	}
}

func TestStatusNeedsNoLogin(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--backup-dir", t.TempDir()}})
	server.Pando(t, "--endpoints", s.Endpoint, "user", "add", "root:secret")
	server.Pando(t, "--endpoints", s.Endpoint, "auth", "enable")
	awaitStatus(t, server.FreeAddr(t)+","+s.Endpoint, `default +- +leader +1\.\S+ +0 .* 0% used`, `Last backup: .* on default`,
		"cannot use the endpoint", "connection refused")
}

// hideOverview returns an endpoint that passes on everything but the overview, as a gateway may.
func hideOverview(t *testing.T, s *server.Server) string {
	return clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		hidden := r.URL.Path == "/ui/cluster.json"
		if hidden {
			http.NotFound(w, r)
		}
		return hidden
	})
}

func TestStatusWithoutTheOverview(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--advertise-client-urls", "http://" + server.FreeAddr(t)}})
	awaitStatus(t, hideOverview(t, s), `leader +1\.`, "are not checked", "No problems")
}

// The first member runs the last release.
func TestStatusOfSitesAndALostQuorum(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3})
	all := c.Members()
	version := server.LastVersion()
	all[0].Become(cluster.At(t, server.LastRelease(t)))
	all[0].Launch("--site", "fra")
	all[1].Launch("--site", "fra")
	all[2].Launch("--site", "oslo", "--avoid-leadership")
	c.AwaitReady(all...)
	for _, m := range all[:2] {
		awaitStatus(t, m.Endpoint, `m0 +fra +\w+ +`+regexp.QuoteMeta(version), `oslo +follower \(avoids leading\)`, "depends on one site")
	}
	all[0].Kill()
	all[1].Kill()
	awaitStatus(t, all[2].Endpoint, "m2 knows no leader", "1 of 3 members", "m0 cannot be reached")
}

func TestStatusOfEtcd(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2, Binary: cluster.At(t, "etcd")})
	all := c.Members()
	all[1].Stop()
	all[1].Launch("--enable-v2=false")
	for _, m := range all {
		awaitStatus(t, m.Endpoint, `leader +etcd 3\.`, `follower +etcd 3\.\S+ +0 `, "No problems")
	}
	all[0].Kill()
	awaitStatus(t, all[1].Endpoint, "knows no leader", "m0 cannot be reached")
}
