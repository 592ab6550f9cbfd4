//go:build long

package virtual

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"pando/internal/wait"
	"pando/test/harness/inprocess"
)

// stranger is a server that is no member, and has a member's peer address.
type stranger struct {
	name   string
	status int // that the members' log has to name, or 0
	// A stranger has one of these: an HTTP handler, another protocol, or the URL of a port that it relays to.
	handler http.HandlerFunc
	talk    func(net.Conn)
	relay   func(c *cluster, live *member) (url string)
}

// strangers returns every kind of stranger.
func strangers() []stranger {
	all := []stranger{
		{name: "{}", status: 200, handler: respond(200, "{}")},
		{name: "null", status: 200, handler: respond(200, "null")},
		{name: "[]", status: 200, handler: respond(200, "[]")},
		{name: "health check", status: 200, handler: respond(200, `{"status":"ok"}`)},
		{name: "web page", status: 200, handler: respond(200, "<html>It works</html>")},
		{name: "410 with a version", status: 410, handler: respond(410, "removed member", "X-Server-Version", "3.5.0")},
		{name: "403 in etcd's words", status: 403, handler: respond(403, "cannot process message from removed member")},
		{name: "invalid version", status: 404, handler: respond(404, "", "X-Server-Version", "1.2")},
		{name: "redirect to itself", status: 302, handler: respond(302, "", "Location", "/login")},
		{name: "redirect to TLS", status: 308, handler: respond(308, "", "Location", "https://127.0.9.9/")},
		{name: "peer port of etcd 3.5", status: 412, handler: etcdPeerPort("3.5.33")},
		{name: "peer port of etcd 3.6", status: 412, handler: etcdPeerPort("3.6.4")},
		{name: "client port of etcd 3.5", status: 404, handler: etcdClientPort},
		{name: "silence", talk: func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }},
		{name: "immediate close", talk: func(net.Conn) {}},
		{name: "SSH", talk: greet("SSH-2.0-OpenSSH_9.2p1\r\n")},
		{name: "TLS alert", talk: greet("\x15\x03\x01\x00\x02\x02\x46")},
		{name: "own client port", status: 404, relay: func(_ *cluster, live *member) string { return live.clientURL() }},
		{name: "peer port of another member", relay: func(_ *cluster, live *member) string { return live.peerURL() }},
		{name: "peer port of another cluster", status: 412, relay: func(c *cluster, _ *member) string { return c.neighbour().peerURL() }},
		{name: "client port of another cluster", status: 404, relay: func(c *cluster, _ *member) string { return c.neighbour().clientURL() }},
	}
	for _, status := range []int{200, 202, 204, 301, 400, 401, 403, 404, 405, 409, 410, 412, 421, 425, 429, 500, 502, 504} {
		all = append(all, stranger{name: fmt.Sprint("empty ", status), status: status, handler: respond(status, "")})
	}
	all = append(all, stranger{name: "empty 503", handler: respond(503, "")}) // like a member that starts
	for _, status := range []int{200, 403, 410} {
		all = append(all, stranger{name: fmt.Sprint("mirror ", status), status: status, handler: mirror(status)})
	}
	for _, status := range []int{200, 404, 412} {
		all = append(all, stranger{name: fmt.Sprint("endless ", status), status: status, handler: endless(status)})
	}
	return all
}

// respond gives every request the same response. header has names and values in turn.
func respond(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// mirror returns the request's headers, as some services for debugging do.
func mirror(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		maps.Copy(w.Header(), r.Header)
		w.Header().Del("Content-Length")
		respond(status, `{"message":"removed member"}`)(w, r)
	}
}

func endless(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		for wait.Sleep(r.Context(), 100*time.Millisecond) {
			_, _ = io.WriteString(w, strings.Repeat(" ", 100))
			_ = http.NewResponseController(w).Flush()
		}
	}
}

// etcdPeerPort responds as an etcd of another cluster does.
func etcdPeerPort(version string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		const header, cluster = "X-Etcd-Cluster-ID", "cdf818194e3a8c32"
		switch path := r.URL.Path; {
		case path == "/version":
			respond(200, fmt.Sprintf(`{"etcdserver":%q,"etcdcluster":"%.3s.0"}`, version, version))(w, r)
		case path == "/members":
			respond(200, `[{"id":1,"name":"default","peerURLs":["http://127.0.9.9:2380"]}]`, header, cluster)(w, r)
		case path == "/raft", strings.HasPrefix(path, "/raft/stream/"):
			respond(412, "cluster ID mismatch\n", header, cluster, "X-Server-Version", version)(w, r)
		default:
			http.NotFound(w, r)
		}
	}
}

func etcdClientPort(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/version" {
		http.NotFound(w, r)
		return
	}
	etcdPeerPort("3.5.33")(w, r)
}

// greet speaks first, and then listens.
func greet(text string) func(net.Conn) {
	return func(conn net.Conn) {
		_, _ = io.WriteString(conn, text)
		_, _ = io.Copy(io.Discard, conn)
	}
}

// neighbour starts a single server that is a cluster of its own.
func (c *cluster) neighbour() *member {
	m := c.newMember()
	m.start()
	m.insist("PUT", "/v2/keys/other?value=1", "", `"action":"set"`)
	return m
}

// tenancy is a stranger's time at an address.
type tenancy struct {
	listener net.Listener
	// end closes the stranger's connections, and waits for its goroutines.
	end func()
}

// occupy puts a stranger at the peer address of a member that does not run.
func (c *cluster) occupy(absent *member, s stranger) tenancy {
	c.note(s.name, "takes the address of", absent)
	host := c.network.Host(absent.ip)
	if s.relay != nil {
		target := strings.TrimPrefix(s.relay(c, c.without(absent)[0]), "http://")
		s.talk = func(conn net.Conn) {
			if other, err := host.Dial(c.t.Context(), target); err == nil {
				splice(conn, other)
			}
		}
	}
	listener := host.Listen(strings.TrimPrefix(absent.peerURL(), "http://"))
	var running sync.WaitGroup
	running.Go(func() {
		if s.handler != nil {
			_ = http.Serve(listener, s.handler)
			return
		}
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			running.Go(func() {
				defer conn.Close()
				s.talk(conn)
			})
		}
	})
	return tenancy{listener, func() {
		inprocess.Must(c.t, listener.Close())
		host.Kill()
		running.Wait()
	}}
}

// splice copies bytes both ways until either connection ends.
func splice(a, b net.Conn) {
	var copying sync.WaitGroup
	for _, way := range [][2]net.Conn{{a, b}, {b, a}} {
		copying.Go(func() {
			defer way[0].Close()
			_, _ = io.Copy(way[0], way[1])
		})
	}
	copying.Wait()
}
