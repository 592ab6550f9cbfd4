package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/server"
)

func TestServerShowsNoPasswordOfItsCommandLine(t *testing.T) {
	t.Parallel()
	client := server.FreeAddr(t)
	s := server.Start(t, server.Options{Client: client, Args: []string{
		"--enable-pprof", "--discovery-proxy", "me:it's s3cret@127.0.0.1:1", "--discovery-proxy=http://me:s3cret@127.0.0.1:1",
		"--discovery-password", "-s3cret=", "--discovery-password=s3cret", "--advertise-client-urls", "http://me:s3cret@" + client,
		"--enable-distributed-tracing", "--distributed-tracing-address", "http://me:s3cret@" + server.FreeAddr(t),
	}})
	s.AwaitLog(t, "published")
	for place, text := range map[string]string{
		"/debug/vars":          server.Get(t, "http://"+client+"/debug/vars"),
		"/debug/pprof/cmdline": server.Get(t, "http://"+client+"/debug/pprof/cmdline"),
		"the log":              s.Log(),
	} {
		if strings.Contains(text, "s3cret") || !strings.Contains(text, "me:xxxxx@"+client) {
			t.Errorf("want %s to show the URL without any password:\n%.2000s", place, text)
		}
	}
}

func TestMalformedDiscoveryURLShowsNoPassword(t *testing.T) {
	t.Parallel()
	nobody := server.FreeAddr(t)
	for _, flags := range [][]string{
		{"--discovery", "http://me:s3cret/x@" + nobody + "/token"},
		{"--discovery", "http://" + nobody + "/token", "--discovery-proxy", "me:s3cret/x@" + nobody},
	} {
		s := server.Launch(t, server.Options{Client: server.FreeAddr(t), Bootstrap: flags})
		s.Exits(t, 1, "me:xxxxx@")
		if strings.Contains(s.Log(), "s3cret") {
			t.Errorf("want no password in the log:\n%s", s.Log())
		}
	}
}

// The text before the slash is a valid host and port, and the rest of the password would be a path.
func TestEndpointWithASlashInItsPasswordIsRefused(t *testing.T) {
	t.Parallel()
	nobody := server.FreeAddr(t)
	out, status := server.TryPando(t, "--debug", "--endpoints", "http://"+nobody+"/s3cret@"+nobody, "get", "/k")
	if status == 0 || strings.Contains(out, "s3cret") || !strings.Contains(out, "percent-encode") {
		t.Errorf("want advice without the password, got status %d:\n%s", status, out)
	}
}

func TestOtherClustersMalformedURLShowsNoPassword(t *testing.T) {
	t.Parallel()
	at := "http://me:s3cret/x@" + server.FreeAddr(t)
	out, status := server.TryPando(t, "mirror", at+"/a", at+"/b")
	if status == 0 || strings.Contains(out, "s3cret") {
		t.Errorf("want a failure without the password, got status %d:\n%s", status, out)
	}
}

func TestLogOutputMayBeAFileURL(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "log")
	server.Start(t, server.Options{Args: []string{"--log-outputs", "stderr,file://" + file}})
	if _, err := os.Stat(file); err != nil {
		t.Errorf("want the log in the file that the URL names: %v", err)
	}
}
