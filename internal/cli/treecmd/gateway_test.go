package treecmd_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// failingPast returns a gateway that responds to /v2/past with 503 while fails says so.
func failingPast(t *testing.T, s *server.Server, fails func() bool) string {
	return clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/v2/past") || !fails() {
			return false
		}
		http.Error(w, "<h1>Service Unavailable</h1>", http.StatusServiceUnavailable)
		return true
	})
}

func TestCopiesBehindAGatewayThatPassesOnlyEtcdsRoutes(t *testing.T) {
	t.Setenv("VISUAL", "true")
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /a/k 1")
	gateway := failingPast(t, s, func() bool { return true })
	for _, line := range []string{"export /a", "cp -r /a /b", "mv -r /b /c", "edit /c/k"} {
		clitest.Says(t, 0, clitest.At(gateway, "--no-sync "+line), "cannot ask whether these keys are shared")
	}
	clitest.Says(t, 0, []string{"--no-sync", "mirror", "--once", gateway + "/c", gateway + "/d"})
	if got := clitest.Run(t, s, "get /d/k"); got != "1\n" {
		t.Errorf("the last copy has %q, want the value", got)
	}
}

// Two clusters with equal keys differ only in their IDs, as they do when a mirror is restarted.
func TestAMirrorBeginsAgainBehindAGatewayThatPassesOnlyKeys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	source, destination := server.Start(t, server.Options{}), server.Start(t, server.Options{})
	clitest.Run(t, source, "set /a/k 1")
	clitest.Run(t, destination, "set /a/k 1")
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound, http.StatusServiceUnavailable} {
		gateway := clitest.Intercepting(t, source, func(w http.ResponseWriter, r *http.Request) bool {
			if strings.HasPrefix(r.URL.Path, "/v2/keys") {
				return false
			}
			http.Error(w, "<h1>No such route</h1>", status)
			return true
		})
		clitest.Says(t, 0, []string{"--no-sync", "mirror", "--once", gateway + "/a", destination.Endpoint + "/a"}, "0 changed")
	}
}

// An outage of a known route looks like such a gateway, but must not make a copy permanent.
func TestAMirrorOfAShareWaitsForItsRoute(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "share /s", "set /s/first 1")
	var down atomic.Bool
	mirror := clitest.Launch(t, "--no-sync", "mirror", failingPast(t, s, down.Load)+"/s", s.Endpoint+"/copy")
	mirror.AwaitLog(t, "at index")
	down.Store(true)
	clitest.Run(t, s, "set /s/second 1")
	mirror.AwaitLog(t, "trying again")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "get /copy/second"), "Key not found")
	down.Store(false)
	clitest.Run(t, s, "get --wait /copy/second")
}

func TestAMirrorsDirectoryMayHaveAnAtSign(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /units/web@1/k 1")
	address := strings.TrimPrefix(s.Endpoint, "http://")
	clitest.Says(t, 0, []string{"mirror", "--once", address + "/units/web@1", s.Endpoint + "/copy@2"})
	if got := clitest.Run(t, s, "get /copy@2/k"); got != "1\n" {
		t.Errorf("the copy has %q, want the value", got)
	}
	clitest.Says(t, 4, []string{"mirror", "--once", "root:se/cret@" + address, s.Endpoint}, "percent-encode")
}

// A gateway's 404 looks like that of etcd, so the warning must not claim that names are missing.
func TestAnExportBehindAGatewayThatSays404(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /a/_hidden 1")
	gateway := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/v2/past") {
			return false
		}
		http.NotFound(w, r)
		return true
	})
	out, said, err := clitest.Try(t, gateway, "--no-sync export /a")
	if err != nil || !strings.Contains(out, "/a/_hidden") || !strings.Contains(said, "if the server is etcd") {
		t.Errorf("export: %v\n%s%s\nwant the hidden key, and a warning only about etcd", err, out, said)
	}
}
