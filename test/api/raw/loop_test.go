//go:build long

package raw

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The loop reloads once for each value, and never sees a part of a value. It uses the curl in PATH.
func TestAFollowerBehindAFaultyProxy(t *testing.T) {
	need.Test(t, need.Program("curl", "bash"))
	t.Parallel()
	first, second := start(t), start(t)
	var target atomic.Pointer[way]
	var cutNext, timedOut atomic.Bool
	target.Store(&first)
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		FlushInterval: -1,
		Rewrite: func(r *httputil.ProxyRequest) {
			u, _ := url.Parse(target.Load().endpoint) // the harness has made it
			r.SetURL(u)
		},
		ModifyResponse: func(r *http.Response) error {
			if r.StatusCode == http.StatusNotModified {
				timedOut.Store(true)
			}
			if r.StatusCode == http.StatusOK && cutNext.Swap(false) {
				defer r.Body.Close()
				r.Body = io.NopCloser(strings.NewReader("ol"))
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			target.Store(&second)
			w.WriteHeader(http.StatusBadGateway)
		},
	})
	t.Cleanup(proxy.Close)

	cutNext.Store(true)
	first.want(201, "PUT /v2/raw/app/conf old")
	f := follow(t, []string{proxy.URL})
	f.loads("old")
	server.Until(t, "a wait that times out", timedOut.Load)
	second.want(201, "PUT /v2/raw/app/conf same index")
	first.member.Kill()
	f.loads("same index")
	for _, value := range []string{"", "last"} {
		second.want(200, "PUT /v2/raw/app/conf "+value)
		server.Until(t, "a reload", func() bool {
			return strings.HasSuffix(string(must.Read(t, filepath.Join(f.dir, "reloads"))), "\n"+value+"\n")
		})
	}
	if got := string(must.Read(t, filepath.Join(f.dir, "reloads"))); got != "old\nsame index\n\nlast\n" {
		t.Errorf("the loop has loaded %q", got)
	}
}
