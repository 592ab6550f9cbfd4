package ports

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pando/config"
)

// TestRebinding: on its default addresses a server refuses foreign names to browsers, and only to them.
func TestRebinding(t *testing.T) {
	const firefox = "User-Agent: Mozilla/5.0 Gecko/20100101 Firefox/140.0\nAccept-Language: en"
	for _, c := range []struct {
		flags, host, headers string
		want                 int
	}{
		{"", "other.example:2379", firefox, 421},
		{"", "localhost.other.example", firefox, 421},
		{"", "other.example", "User-Agent: curl/8\nAccept-Language: *\nX-Forwarded-For: 10.0.0.1", 421}, // a page in disguise
		{"", "other.example", "User-Agent: curl/8", 200},
		{"", "other.example", "User-Agent: node\nAccept-Language: *\nSec-Fetch-Mode: cors", 200},
		{"", "other.example", "User-Agent: Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1", 200},
		{"", "other.example", "User-Agent: Mozilla/5.0 (Unix; U; Linux 6.1.0) http/2.9.8 Tcl/8.6.13", 200},
		{"", "other.example", "User-Agent: Mozilla/5.0 (compatible; U; AnyEvent-HTTP/2.25)", 200},
		{"", "other.example", "User-Agent: Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0", 421},
		{"", "proxy.example", firefox + "\nSec-Fetch-Site: none\nX-Forwarded-Proto: https", 200},
		{"", "LocalHost.:9999", firefox, 200},
		{"", "[::1]:2379", firefox, 200},
		{"--host-whitelist=*", "other.example", firefox, 200},
		{"--listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://10.0.0.1:2379", "other.example", firefox, 200},
	} {
		cfg, err := config.Parse(strings.Fields(c.flags))
		if err != nil {
			t.Fatal(err)
		}
		r, w := httptest.NewRequest("GET", "http://"+c.host+"/v2/snapshot", nil), httptest.NewRecorder()
		for line := range strings.SplitSeq(c.headers, "\n") {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Set(name, value)
		}
		(&Ports{cfg: cfg}).refuseOtherNames(cfg.ListenClient, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%+v: %d", c, w.Code)
		}
	}
}

func TestAProxyVouchesOnlyForItsOwnSites(t *testing.T) {
	cfg, err := config.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	member := (&Ports{cfg: cfg}).refuseOtherNames(cfg.ListenClient, refuseOtherSites(nil, http.NotFoundHandler()))
	for origin, want := range map[string]int{"http://friend.example": 404, "http://rebound.example": 421, "http://other.example": 403} {
		r, w := httptest.NewRequest("POST", "http://rebound.example/v2/keys/a", nil), httptest.NewRecorder()
		r.Header = http.Header{"Origin": {origin}, "X-Forwarded-For": {"127.0.0.1"}}
		if vouchForSites([]string{"http://friend.example"}, member).ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s: %d, want %d", origin, w.Code, want)
		}
	}
}
