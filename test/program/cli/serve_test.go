package cli

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// get returns status and body of a request that names a host, or that of the URL.
func get(t *testing.T, method, url, host string) (status int, body string) {
	t.Helper()
	status, body, err := server.Fetch(http.DefaultClient, method, url, "", "Host", host)
	must.Succeed(t, err)
	return status, body
}

// TestHostWhitelist: a request for another host gets 421, whatever it is for.
func TestHostWhitelist(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--host-whitelist", "127.0.0.1,Example.com,::1"}})
	for host, want := range map[string]int{
		"": 200, "example.com": 200, "EXAMPLE.COM:2379": 200, "[::1]:2379": 200, "[::1]": 200,
		"evil.example": 421, "example.com.evil.example": 421, "localhost": 421, "127.0.0.2:2379": 421,
	} {
		for _, path := range []string{"/v2/keys/", "/v2/members", "/metrics", "/health"} {
			if status, body := get(t, "GET", s.Endpoint+path, host); status != want {
				t.Errorf("GET %s for %q: %d %s, want %d", path, host, status, body, want)
			}
		}
	}
	if status, body := get(t, "PUT", s.Endpoint+"/v2/keys/a?value=1", "evil.example"); status != 421 || !strings.Contains(body, `--host-whitelist, and "evil.example"`) {
		t.Errorf("PUT: %d %s", status, body)
	}
	if status, _ := get(t, "GET", s.Endpoint+"/v2/keys/a", ""); status != 404 {
		t.Errorf("the refused PUT wrote: GET answers %d", status)
	}
}

// TestMetricsURLs: monitoring has a port of its own, where nothing else is served. So has HTTP, for which --listen-client-urls
// is closed then, as in etcd 3.5.
func TestMetricsURLs(t *testing.T) {
	metrics, clients, grpc := server.FreeAddr(t), server.FreeAddr(t), server.FreeAddr(t)
	for name, args := range map[string][]string{
		"member": {"--listen-client-http-urls=http://" + clients},
		"proxy":  {"--listen-client-http-urls=http://" + clients, "--proxy=on"},
	} {
		t.Run(name, func(t *testing.T) {
			s := server.Launch(t, server.Options{Client: grpc, Args: append(args, "--listen-metrics-urls=http://"+metrics, "--socket-reuse-port")})
			server.Await(t, "the server on its HTTP port", 30*time.Second, func() error {
				resp, err := http.Get("http://" + clients + "/metrics")
				if err == nil {
					resp.Body.Close()
				}
				return err
			})
			if status, body := get(t, "GET", "http://"+metrics+"/metrics", ""); status != 200 || !strings.Contains(body, "process_open_fds") {
				t.Errorf("/metrics: %d %s", status, body)
			}
			for _, path := range []string{"/v2/keys/", "/version", "/v2/members", "/"} {
				if status, _ := get(t, "GET", "http://"+metrics+path, ""); status != 404 {
					t.Errorf("%s is served on the metrics port: %d", path, status)
				}
			}
			if resp, err := http.Get("http://" + grpc + "/version"); err == nil {
				resp.Body.Close()
				t.Error("--listen-client-urls answers HTTP")
			}
			another, err := (&net.ListenConfig{Control: reusePort}).Listen(t.Context(), "tcp", metrics)
			if err != nil {
				t.Errorf("the port is not shared: %v", err)
			} else {
				another.Close()
			}
			if err := s.Stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

func reusePort(_, _ string, c syscall.RawConn) (err error) {
	refused := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
	return errors.Join(refused, err)
}

// TestHealthOnMetricsURL answers as the client port does.
func TestHealthOnMetricsURL(t *testing.T) {
	metrics := server.FreeAddr(t)
	s := server.Start(t, server.Options{Args: []string{"--listen-metrics-urls", "http://" + metrics}})
	want, wantBody := get(t, "GET", s.Endpoint+"/health", "")
	if status, body := get(t, "GET", "http://"+metrics+"/health", ""); status != 200 || status != want || body != wantBody {
		t.Errorf("%d %s, want %d %s", status, body, want, wantBody)
	}
}

// TestSampleFile starts a server with the sample file of etcd 3.5, but for its ports.
func TestSampleFile(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--config-file", "../../../config/testdata/sample-3.5.yml"}})
	if status, body := get(t, "GET", s.Endpoint+"/debug/pprof/", ""); status != 200 {
		t.Errorf("enable-pprof of the file: %d %s", status, body)
	}
	if !strings.Contains(s.Log(), "sample-3.5.yml:48) has no meaning") {
		t.Errorf("a setting is ignored without a word:\n%s", s.Log())
	}
}
