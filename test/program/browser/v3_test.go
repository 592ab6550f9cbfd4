//go:build long

package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// put3 writes keys of the v3 API, by pairs of names and values, in one transaction. lease is 0 for none.
func put3(t *testing.T, endpoint string, lease int, pairs ...string) {
	t.Helper()
	var puts []any
	for i := 0; i < len(pairs); i += 2 {
		puts = append(puts, map[string]any{"request_put": map[string]any{
			"key": []byte(pairs[i]), "value": []byte(pairs[i+1]), "lease": lease,
		}})
	}
	ask3(t, endpoint, "kv/txn", map[string]any{"success": puts})
}

func ask3(t *testing.T, endpoint, path string, request any) {
	t.Helper()
	body, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	a, err := http.Post(endpoint+"/v3/"+path, "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if text, _ := io.ReadAll(a.Body); a.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %s", path, a.Status, text)
	}
}

// enablePasswords3 gives the v3 API a user root with the password "r".
func enablePasswords3(t *testing.T, endpoint string) {
	t.Helper()
	ask3(t, endpoint, "auth/user/add", map[string]any{"name": "root", "password": "r"})
	ask3(t, endpoint, "auth/user/grant", map[string]any{"user": "root", "role": "root"})
	ask3(t, endpoint, "auth/enable", map[string]any{})
}

func TestV3(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--quota-backend-bytes=1048576", "--auto-compaction-retention=0")
	put(t, c, "/v2", "value", "1")
	ask3(t, s.Endpoint, "lease/grant", map[string]any{"TTL": 600, "ID": 7})
	put3(t, s.Endpoint, 7, "/service/web1", "10.0.0.1:80")
	put3(t, s.Endpoint, 0,
		"/config/app.json", `{"port":80}`,
		"/config/limits", "requests = 100\nclients = 20",
		"/odd/\x00\xff", "\x00\x01\xff\xfe",
		"/odd/<img src=x onerror=alert(1)>", "<script>alert(2)</script>",
		"/odd/both", "key", "/odd/both/inside", "below")
	walk(t, "v3.js", s.Endpoint)
}

// TestTransfer: the server takes smaller transactions than the page tries first.
func TestTransfer(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, _ := start(t, "--max-txn-ops=100", "--max-request-bytes=200000")
	putMany3(t, s.Endpoint, 1200)
	walk(t, "transfer.js", s.Endpoint)
}

// TestOnlyV3: the page asks nobody to choose an API who uses only one.
func TestOnlyV3(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "onlyv3.js", s.Endpoint)
}

func TestV2Off(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--enable-v2=false"}})
	put3(t, s.Endpoint, 0, "greeting", "hello")
	enablePasswords3(t, s.Endpoint)
	walk(t, "v2off.js", s.Endpoint)
}

func TestLargeV3Directory(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	putMany3(t, s.Endpoint, 30000)
	walk(t, "large.js", s.Endpoint, "v3")
}

// putMany3 writes v3 keys from /large/key00000 on. n is a multiple of 100.
func putMany3(t *testing.T, endpoint string, n int) {
	t.Helper()
	for first := 0; first < n; first += 100 {
		var pairs []string
		for i := first; i < first+100; i++ {
			pairs = append(pairs, fmt.Sprintf("/large/key%05d", i), fmt.Sprintf("%05d", i))
		}
		put3(t, endpoint, 0, pairs...)
	}
}

func TestV3Rights(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	put3(t, s.Endpoint, 0, "/app/x", "1", "/app/own/y", "1", "/shared/z", "1", "/other", "1")
	permission := func(kind, prefix string) map[string]any {
		return map[string]any{"name": "dev", "perm": map[string]any{
			"permType": kind, "key": []byte(prefix), "range_end": []byte(prefix[:len(prefix)-1] + "0"), // "0" is behind "/"
		}}
	}
	for _, r := range []struct {
		path string
		body map[string]any
	}{
		{"user/add", map[string]any{"name": "root", "password": "r"}},
		{"user/grant", map[string]any{"user": "root", "role": "root"}},
		{"role/add", map[string]any{"name": "dev"}},
		{"role/grant", permission("READ", "/app/")},
		{"role/grant", permission("READ", "/shared/")},
		{"role/grant", permission("READWRITE", "/app/own/")},
		{"user/add", map[string]any{"name": "bob", "password": "b"}},
		{"user/grant", map[string]any{"user": "bob", "role": "dev"}},
		{"enable", map[string]any{}},
	} {
		ask3(t, s.Endpoint, "auth/"+r.path, r.body)
	}
	walk(t, "v3rights.js", s.Endpoint)
}

// TestForeignPages: a browser sends a POST for any page without asking first, so the server has to look where it is from.
func TestForeignPages(t *testing.T) {
	t.Parallel()
	s, _ := start(t, "--cors", "http://friend.example")
	for _, page := range []struct {
		header, value string
		status        int
	}{
		{"Origin", "http://other.example", http.StatusForbidden},
		{"Origin", "null", http.StatusForbidden},
		{"Sec-Fetch-Site", "cross-site", http.StatusForbidden},
		{"Origin", "http://friend.example", http.StatusOK},
		{"Origin", s.Endpoint, http.StatusOK},
		{"Sec-Fetch-Site", "same-origin", http.StatusOK},
		{"User-Agent", "curl", http.StatusOK},
	} {
		r, err := http.NewRequestWithContext(t.Context(), "POST", s.Endpoint+"/v3/kv/put", strings.NewReader(`{"key":"YQ=="}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "text/plain")
		r.Header.Set(page.header, page.value)
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if a.StatusCode != page.status {
			t.Errorf("%s: %s gets %s", page.header, page.value, a.Status)
		}
	}
}
