//go:build long

package raw

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// way is how a client reaches a member.
type way struct {
	t        *testing.T
	endpoint string
	client   *http.Client
	headers  []string // of each request, as "Name: value"
	member   *server.Server
	proxy    *server.Server // nil: there is none
}

func direct(t *testing.T, endpoint string) way {
	return way{t: t, endpoint: endpoint, client: http.DefaultClient}
}

func start(t *testing.T, args ...string) way {
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: append(args, "--bcrypt-cost=4")})
	w := direct(t, s.Endpoint)
	w.member = s
	return w
}

func startSecure(t *testing.T, client func(*tls.Config) *http.Client, args ...string) way {
	o := server.Secure(t, args...)
	s := server.Start(t, o)
	return way{t: t, endpoint: s.Endpoint, client: client(o.TLS), member: s}
}

// everyWay runs a test for each kind of connection, on a server of its own.
func everyWay(t *testing.T, test func(way), args ...string) {
	for name, begin := range map[string]func(*testing.T) way{
		"plain":  func(t *testing.T) way { return start(t, args...) },
		"TLS":    func(t *testing.T) way { return startSecure(t, server.HTTPClient, args...) },
		"HTTP/2": func(t *testing.T) way { return startSecure(t, server.HTTP2Client, args...) },
		// Package httpserver leaves a request with this header to net/http.
		"net/http": func(t *testing.T) way { return start(t, args...).with("Upgrade: nothing") },
		"proxy": func(t *testing.T) way {
			w := start(t, args...)
			w.proxy = server.Start(t, server.Proxy("default="+w.member.Peer, args...))
			w.endpoint = w.proxy.Endpoint
			return w
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(begin(t))
		})
	}
}

func (w way) with(headers ...string) way {
	w.headers = append(headers, w.headers...)
	return w
}

func (w way) as(login string) way { return w.with("Authorization: " + server.BasicAuth(login)) }

func (w way) knowing(tag string) way { return w.with("If-None-Match: " + tag) }

// answer is a whole response. Its status is 0 after an error, which is then its body.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) tag() string { return a.header.Get("ETag") }

func (a answer) String() string { return fmt.Sprintf("%d %v %.200q", a.status, a.header, a.body) }

// send sends a request such as "PUT /v2/raw/a body". Any goroutine may call it.
func (w way) send(request string) answer {
	parts := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(server.Context(w.t), parts[0], w.endpoint+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		return answer{body: err.Error()}
	}
	for _, header := range w.headers {
		if name, value, _ := strings.Cut(header, ": "); value != "" {
			r.Header.Set(name, value)
		}
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	if r.Header.Get("Transfer-Encoding") != "" {
		r.ContentLength = -1
	}
	resp, err := w.client.Do(r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{resp.StatusCode, resp.Header, string(body)}
}

// want sends a request, whose answer has to have a status.
func (w way) want(status int, request string) answer {
	w.t.Helper()
	a := w.send(request)
	if a.status != status {
		w.t.Fatalf("%.100q: %v; want %d", request, a, status)
	}
	return a
}

func (w way) watchers() (n int) {
	_, count, _ := strings.Cut(w.want(200, "GET /v2/stats/store").body, `"watchers":`)
	must.Return(w.t)(fmt.Sscanf(count, "%d", &n))
	return n
}

func (w way) awaitWatchers(n int) {
	w.t.Helper()
	server.Until(w.t, fmt.Sprint(n, " watchers"), func() bool { return w.watchers() == n })
}

// wait returns when the member has parked a wait for a key. ends returns its answer, which has to have a status.
func (w way) wait(key string) (ends func(status int) answer) {
	w.t.Helper()
	before, answered := w.watchers(), make(chan answer, 1)
	go func() { answered <- w.send("GET /v2/raw" + key + "?wait=true") }()
	w.awaitWatchers(before + 1)
	return func(status int) answer {
		w.t.Helper()
		a := <-answered
		if a.status != status {
			w.t.Fatalf("the wait for %s: %v; want %d", key, a, status)
		}
		return a
	}
}

// The logins that protect makes.
const root, ann = "root:r", "ann:a"

// protect switches v2's passwords on. ann has /app/* and /exact, and guests may read /open.
func (w way) protect() {
	const anns = `["/app/*","/exact","/_self/*"]`
	w = w.with("Content-Type: application/json")
	w.want(201, `PUT /v2/auth/users/root {"user":"root","password":"r"}`)
	w.want(201, `PUT /v2/auth/roles/guest {"role":"guest","permissions":{"kv":{"read":["/open"]}}}`)
	w.want(201, `PUT /v2/auth/roles/app {"role":"app","permissions":{"kv":{"read":`+anns+`,"write":`+anns+`}}}`)
	w.want(200, `PUT /v2/auth/users/ann {"user":"ann","password":"a","roles":["app"]}`)
	w.want(200, "PUT /v2/auth/enable")
}
