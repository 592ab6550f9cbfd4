package clientcmd_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// losingProxy passes the reads of both APIs on, and answers writes as a proxy that has given up.
func losingProxy(t *testing.T, s *server.Server) string {
	to, _ := url.Parse(s.Endpoint)
	v2, v3 := httputil.NewSingleHostReverseProxy(to), httputil.NewSingleHostReverseProxy(to)
	var onlyHTTP2 http.Protocols
	onlyHTTP2.SetUnencryptedHTTP2(true)
	v3.Transport = &http.Transport{Protocols: &onlyHTTP2}
	v3Read := regexp.MustCompile(`(Range|List|Get)$`)
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			v2.ServeHTTP(w, r)
		case v3Read.MatchString(r.URL.Path):
			v3.ServeHTTP(w, r)
		default:
			w.WriteHeader(http.StatusGatewayTimeout)
		}
	}))
	proxy.Config.Protocols = new(onlyHTTP2)
	proxy.Config.Protocols.SetHTTP1(true)
	proxy.Start()
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestAnUnknownOutcomeIsCalledUnknown(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s, backup := server.Start(t, server.Options{}), filepath.Join(t.TempDir(), "backup")
	clitest.Run(t, s, "user add root:pw", "set --v3 /d/a 1", "backup "+backup, "set /d/a 1", "set --v3 /d/a 2")
	calls := []string{"member add m http://" + server.FreeAddr(t), "share /s", "lock l"}
	for _, call := range []string{
		"set /d/a 3", "mv --atomic /d/a /d/b", "cp /d/a /d/b", "user add u:p", "auth enable",
		"import " + clitest.Saved(t, `{"x":1,"y":2}`), "undo /d --yes --from " + backup,
	} {
		calls = append(calls, call, "--v3 "+call)
	}
	proxy := losingProxy(t, s)
	for _, call := range calls {
		_, said, err := clitest.Try(t, proxy, "--no-sync -o json "+call)
		if err == nil || !strings.Contains(said, `"unknownOutcome":true`) || strings.Contains(said, "nothing was changed") {
			t.Errorf("%s: %s", call, said)
		}
	}
	clitest.Says(t, 4, clitest.At(proxy, "--no-sync set /a 1"), "The outcome is unknown")
}
