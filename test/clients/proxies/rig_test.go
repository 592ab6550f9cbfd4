//go:build long

package proxies

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) { os.Exit(netns.Run(m)) }

const balancer = "10.0.0.100:2379"

// network gives this machine the addresses of the page, for a test that needs some programs.
func network(t *testing.T, programs ...string) {
	need.Test(t, need.Root(), need.Program(append(programs, "ip")...))
	for _, last := range []string{"1", "2", "3", "100"} {
		must.Succeed(t, exec.Command("ip", "address", "replace", "10.0.0."+last+"/32", "dev", "lo").Run())
	}
}

// member returns the options of the member at 10.0.0.n.
func member(n int, bootstrap ...string) server.Options {
	host := fmt.Sprint("10.0.0.", n)
	return server.Options{Name: fmt.Sprint("m", n), Client: host + ":2379", Peer: host + ":2380", Bootstrap: bootstrap,
		Args: []string{"--listen-metrics-urls", "http://" + host + ":2381"}}
}

// startMembers starts the cluster of the page.
func startMembers(t *testing.T) (members []*server.Server) {
	for n := 1; n <= 3; n++ {
		members = append(members, server.Launch(t, member(n,
			"--initial-cluster", "m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380")))
	}
	server.AwaitReady(t, members...)
	return members
}

// run starts a proxy, and waits until it listens at an address.
func run(t *testing.T, program, configuration, address string) {
	dir := t.TempDir()
	file := filepath.Join(dir, "configuration")
	cmd := exec.Command(program, map[string][]string{
		"nginx":   {"-p", dir, "-e", "stderr", "-c", file},
		"haproxy": {"-db", "-n", "100", "-f", file},
		"caddy":   {"run", "--adapter", "caddyfile", "--config", file},
	}[program]...)
	if program == "nginx" {
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			configuration += kind + "_temp_path " + kind + ";\n"
		}
		configuration = "daemon off; master_process off; pid pid; events {} http { access_log off;\n" + configuration + "}"
	}
	if program == "caddy" && caddyIsOld(t) {
		configuration = strings.Replace(configuration, "request_buffers 10MiB # before Caddy 2.6.4: ", "", 1)
	}
	must.Succeed(t, os.WriteFile(file, []byte(configuration), 0o600))
	cmd.Env = []string{"HOME=" + dir}
	p := server.LaunchCommand(t, program, cmd)
	server.Until(t, program+" listens", func() bool {
		if !p.Running() {
			t.Fatal(program, "has ended")
		}
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
}

// caddyIsOld reports whether the installed Caddy is older than 2.6.4, as Debian's is.
func caddyIsOld(t *testing.T) bool {
	version, err := exec.Command("caddy", "version").Output()
	must.Succeed(t, err)
	return regexp.MustCompile(`^v?2\.([0-5]|6\.[0-3])\b`).Match(version)
}

// site is where a client sends its requests.
type site struct {
	t   *testing.T
	url string
	tls *tls.Config
}

// want sends a request such as "PUT /path body", with names and values of headers. It checks the
// status, and returns the body.
func (s site) want(status int, request string, headers ...string) *bufio.Reader {
	s.t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(s.t.Context(), words[0], s.url+words[1], strings.NewReader(words[2]))
	must.Succeed(s.t, err)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	resp, err := managed.HTTP(s.t, s.tls).Do(r)
	must.Succeed(s.t, err)
	if resp.StatusCode != status {
		text, _ := io.ReadAll(resp.Body)
		s.t.Fatalf("%.80s %q: %s, want %d: %.200s", request, headers, resp.Status, status, text)
	}
	return bufio.NewReader(resp.Body)
}

// awaitLine reads up to a line that has a text.
func awaitLine(t *testing.T, from *bufio.Reader, text string) {
	t.Helper()
	for line := ""; !strings.Contains(line, text); {
		var err error
		line, err = from.ReadString('\n')
		must.Succeed(t, err)
	}
}

// These are about the v3 key /app/k.
const (
	createWatch = `{"create_request":{"key":"L2FwcC9r"}}`
	putV3       = `POST /v3/kv/put {"key":"L2FwcC9r","value":"news"}`
)

// streams checks that a small event arrives on each kind of stream.
func (s site) streams() {
	const watch = "GET /v2/keys/app/q?wait=true&recursive=true"
	all := []*bufio.Reader{
		s.want(200, watch+"&stream=true"), s.want(200, watch+"&stream=true&heartbeat=3600"),
		s.want(200, watch, "Accept", "text/event-stream"), s.want(200, "POST /v3/watch "+createWatch),
	}
	s.want(201, "POST /v2/keys/app/q value=news")
	s.want(200, putV3)
	for _, stream := range all {
		awaitLine(s.t, stream, "news")
	}
}

// page checks that the web page may write, and that other sites may not.
func (s site) page() {
	s.want(200, "GET /ui/")
	s.want(200, putV3, "Origin", s.url, "X-Forwarded-Host", strings.TrimPrefix(s.url, "http://"))
	s.want(403, putV3, "Origin", "http://other.example")
}
