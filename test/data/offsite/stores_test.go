//go:build long

package offsite

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// refuses answers with one of S3's errors.
func refuses(status int, code string) bucket.Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
}

// fill writes values that take about so many MiB in a base.
func fill(t testing.TB, s *server.Server, mebibytes int) {
	value := make([]byte, 256<<10)
	for n := range 4 * mebibytes {
		rand.Read(value)
		server.Put(t, s.Endpoint, fmt.Sprint("/", n), hex.EncodeToString(value))
	}
}

// Each request fails once, among them every part of the base.
func TestFailedRequestsAreRetried(t *testing.T) {
	t.Parallel()
	b, s := bucket.Start(t), server.Start(t, server.Options{})
	fill(t, s, 11)
	s.Kill()
	var seen sync.Map
	b.Fail(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if _, again := seen.LoadOrStore(r.Method+r.RequestURI, true); again {
			store.ServeHTTP(w, r)
		} else {
			refuses(http.StatusServiceUnavailable, "SlowDown")(w, r, store)
		}
	})
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags()})
	s.AwaitLog(t, "began a chain")
	if strings.Contains(s.Log(), "backup failed") {
		t.Error("the base has needed a second attempt")
	}
}

func TestArchivedObjectsConcernOnlyTheirChain(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	single(t, b).Kill()
	archived := path.Dir(b.Objects("base")[0])
	s := server.Start(t, server.Options{Args: b.Flags("--restore=latest")})
	server.Put(t, s.Endpoint, "/k", "second")
	awaitUpload(t, s)
	s.Kill()
	b.Fail(only("GET", func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if strings.Contains(r.URL.Path, archived) {
			refuses(http.StatusForbidden, "InvalidObjectState")(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	inspect(t, b)
	dir := filepath.Join(t.TempDir(), "data")
	server.Pando(t, "restore", b.URL, "--backup-key", b.Key, "--data-dir", dir)
	expectValue(t, server.Start(t, server.Options{Dir: dir}), "second")

	// The older timeline does not silently take the place of a newer one that is refused.
	archived = path.Dir(b.Objects("base")[1])
	out, status := server.TryPando(t, "inspect", b.URL, "--backup-key", b.Key)
	if status == 0 || !strings.Contains(out, "archived") {
		t.Errorf("status %d: %s", status, out)
	}
}

func TestStoreWithAPrivateCA(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	_, address, _ := strings.Cut(b.URL, "endpoint=http://")
	secure := httptest.NewTLSServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address },
	})
	t.Cleanup(secure.Close)
	b.URL = strings.Replace(b.URL, "http://"+address, secure.URL, 1)
	out, _ := server.TryPando(t, "inspect", b.URL, "--backup-key", b.Key)
	if !strings.Contains(out, "SSL_CERT_FILE") || strings.Contains(out, "--ca-file") {
		t.Errorf("the advice is: %s", out)
	}
	file := filepath.Join(t.TempDir(), "ca.crt")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	must.Succeed(t, os.WriteFile(file, certificate, 0o600))
	awaitUpload(t, server.Start(t, server.Options{Args: b.Flags(), Env: []string{"SSL_CERT_FILE=" + file}}))
}

// The test's proxy takes the place of DNS.
func TestBucketInTheHostName(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	url, proxy, _ := strings.Cut(b.URL, "endpoint=")
	b.URL = url + "endpoint=http://store.test&region=any&addressing=virtual"
	b.Fail(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Host != "backups.store.test" || r.URL.Path != "/" {
			t.Errorf("the list is requested at %s", r.URL)
		}
		refuses(http.StatusNotFound, "NoSuchBucket")(w, r, store)
	})
	o := server.Options{Args: b.Flags(), Env: []string{"HTTP_PROXY=" + proxy, "NO_PROXY=", "no_proxy="}}
	server.Launch(t, o).Exits(t, 1, "does not exist")
}

func TestRequestsOfAnIdleRound(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	single(t, b)
	var mu sync.Mutex
	var requests []string
	b.Fail(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		mu.Lock()
		requests = append(requests, r.Method)
		mu.Unlock()
		store.ServeHTTP(w, r)
	})
	// The first rounds may overlap with the work that follows the base.
	server.Eventually(t, "two idle rounds of at most three requests", func() error {
		mu.Lock()
		defer mu.Unlock()
		all := strings.Join(requests, " ")
		if !regexp.MustCompile(`PUT( GET){0,2} PUT( GET){0,2} PUT`).MatchString(all) {
			return errors.New("the requests are " + all)
		}
		return nil
	})
}
