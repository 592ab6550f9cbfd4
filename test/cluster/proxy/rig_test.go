package proxy

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// options are those of a proxy that notices changes of the members soon.
func options(members string, args ...string) server.Options {
	return server.Proxy(members, append([]string{"--proxy-refresh-interval", "300"}, args...)...)
}

// start starts a cluster, and a proxy in front of it.
func start(t *testing.T, size int, args ...string) (*cluster.Cluster, *server.Server) {
	t.Helper()
	c := cluster.Start(t, cluster.Options{Size: size})
	return c, server.Start(t, options(c.InitialCluster(), args...))
}

// knows waits until the proxy's file names exactly these members.
func knows(t *testing.T, p *server.Server, members ...*cluster.Member) {
	t.Helper()
	file := filepath.Join(p.Dir, "proxy", "cluster")
	server.Eventually(t, file, func() error {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for _, m := range members {
			if !strings.Contains(string(text), `"`+m.PeerURL+`"`) {
				return fmt.Errorf("%v is not in %s", m, text)
			}
		}
		if n := strings.Count(string(text), `"http://`); n != len(members) {
			return fmt.Errorf("%d members are in %s", n, text)
		}
		return nil
	})
}

// status sends a request and returns the answer's status.
func status(t *testing.T, method, url string) int {
	t.Helper()
	code, _, err := server.Fetch(http.DefaultClient, method, url, "")
	must.Succeed(t, err)
	return code
}
