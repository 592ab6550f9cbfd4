package streams

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"pando/test/harness/server"
)

func TestTheClientNamesARemovedDirectory(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Put(t, s.Endpoint, "/w/x/y", "1")
	key, dir := command(t, s.Endpoint, "watch", "/w/x/y"), command(t, s.Endpoint, "watch", "/w")
	server.AwaitWatchers(t, s.Endpoint, 2)
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/w?recursive=true")
	key.Exits(t, 0, "[delete] /w\n")
	dir.Exits(t, 0, "[delete] /w\n")
}

// balancer passes requests on. It calls first in place of that for the first watch.
func balancer(t *testing.T, s *server.Server, first func(http.ResponseWriter, *http.Request)) string {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address(s.Endpoint)})
	var seen atomic.Bool
	b := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("wait") && !seen.Swap(true) {
			first(w, r)
		} else {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(b.Close)
	return b.URL
}

func TestTheClientMissesNothingAfterACut(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	cutting := balancer(t, s, func(w http.ResponseWriter, r *http.Request) {
		resp, _ := ask(t, s.Endpoint, "GET "+r.RequestURI, "", "")
		maps.Copy(w.Header(), resp.Header)
		w.(http.Flusher).Flush()
		server.Put(t, s.Endpoint, "/w", "during the cut")
		panic(http.ErrAbortHandler)
	})
	command(t, cutting, "watch", "/w").Exits(t, 0, "during the cut")
}

// TestTheClientGoesOnAfterItsBookmark: the index at which its poll began may have left the history.
func TestTheClientGoesOnAfterItsBookmark(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	passed := server.Put(t, s.Endpoint, "/w", "before").Node.ModifiedIndex
	server.Put(t, s.Endpoint, "/w", "after")
	marking := balancer(t, s, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Etcd-Index", "1")
		fmt.Fprintf(w, `{"action":"bookmark","index":%d}`, passed)
	})
	command(t, marking, "watch", "/w").Exits(t, 0, "after")
}
