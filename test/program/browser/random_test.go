//go:build long

package browser

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// walksPerBrowser keeps a script within journeyTime on a busy machine.
const walksPerBrowser = 20

func TestRandomWalks(t *testing.T) {
	need.Full(t)
	t.Parallel()
	walks, err := strconv.Atoi(cmp.Or(os.Getenv("PANDO_TEST_WALKS"), "100"))
	must.Succeed(t, err)
	first := int(seeds.Of(t) % 1e9) // JavaScript's numbers cannot hold every seed
	for done := 0; done < walks; done += walksPerBrowser {
		t.Run(fmt.Sprint(done), func(t *testing.T) {
			t.Parallel()
			walkAtRandom(t, first+done, min(walksPerBrowser, walks-done))
		})
	}
}

func walkAtRandom(t *testing.T, seed, walks int) {
	options := server.Options{
		Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t),
		Args: []string{"--bcrypt-cost=4"},
	}
	s := server.Start(t, options)
	put3(t, s.Endpoint, 0, "/a/x", "")
	enablePasswords(t, s.Endpoint)
	control := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stop" {
			s.Kill()
		} else if !s.Running() {
			s = server.Start(t, options)
		}
	}))
	defer control.Close()
	t.Logf("%s", walk(t, "random/main.js", s.Endpoint, control.URL, fmt.Sprint(seed), fmt.Sprint(walks)))
}
