package access

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// restriction is a way to take rights to /shut/s from a client, who keeps all rights to /open.
type restriction struct {
	requests []keyRequest
	login    string
	before   func(*rig) // leaves the client all rights
	impose   func(*rig)
	takes    traits
	byRole   bool
	root     string // may still read and write through v2
}

var restrictions = map[string]restriction{
	"v2 guest": {requestsV2, stranger, (*rig).share, func(g *rig) {
		g.protect("v2")
		g.narrowV2("guest", "/shut/other", "/shut/other")
	}, reads | writes, true, root2},
	"v2 reader":   {requestsV2, ann2, sharing("v2"), func(g *rig) { g.narrowV2("app", "/shut*", "/shut/other") }, writes, true, root2},
	"v2 writer":   {requestsV2, ann2, sharing("v2"), func(g *rig) { g.narrowV2("app", "/shut", "/shut*") }, reads, true, root2},
	"v3 stranger": {requestsV3, stranger, (*rig).share, func(g *rig) { g.protect("v3") }, reads | writes | everywhere, true, root3},
	"v3 reader":   {requestsV3, ann3, sharing("v3"), func(g *rig) { g.narrowV3(clientv3.PermRead) }, writes, true, root3},
	"v3 writer":   {requestsV3, ann3, sharing("v3"), func(g *rig) { g.narrowV3(clientv3.PermWrite) }, reads, true, root3},

	"v3 protects a share": {requestsV2, stranger, (*rig).share, func(g *rig) { g.protect("v3") }, reads | writes, false, root3},
	"v2 protects a share": {requestsV3, stranger, (*rig).share, func(g *rig) { g.protect("v2") }, reads | writes, false, root2},
	"a share begins":      {requestsV2, stranger, func(g *rig) { g.protect("both") }, (*rig).share, reads | writes, false, root2},
}

func (r restriction) refuses(request keyRequest) bool {
	return request.has(r.takes) && !(r.byRole && request.has(mapped))
}

func (g *rig) share() { g.want(200, root2, "PUT /v2/shares/shut/s") }

func sharing(passwords string) func(*rig) {
	return func(g *rig) {
		g.share()
		g.protect(passwords)
	}
}

// narrowV2 leaves a role /open, and one more pattern each for reading and writing.
func (g *rig) narrowV2(role, read, write string) {
	g.want(200, root2, fmt.Sprintf(`PUT /v2/auth/roles/%s {"role":%[1]q,"revoke":{"kv":{"read":["/*"],"write":["/*"]}},`+
		`"grant":{"kv":{"read":["/open*",%q],"write":["/open*",%q]}}}`, role, read, write))
}

// narrowV3 leaves ann /open, and one right to the other keys.
func (g *rig) narrowV3(right authpb.Permission_Type) {
	c := g.v3(root3)
	g.ok(c.RoleGrantPermission(g.ctx, "app", "/open/", "/open0", clientv3.PermissionType(clientv3.PermReadWrite)))
	g.ok(c.RoleGrantPermission(g.ctx, "app", "/", "0", clientv3.PermissionType(right)))
}

// fill writes the keys that the table of requests expects, in both APIs.
func (g *rig) fill() {
	for _, text := range []string{
		"PUT /v2/raw/$/s/k secret", "PUT /v2/raw/$/s/leased", "PUT /v2/raw/_self/127.0.0.1/$ /$",
		`POST /v3/lease/grant {"ID":#,"TTL":6000}`,
		`POST /v3/kv/put {"key":"</$/s/k>","value":"<secret>"}`, `POST /v3/kv/put {"key":"</$/s/leased>","lease":#}`,
	} {
		for _, dir := range []string{allowedDir, forbiddenDir} {
			g.as(stranger).succeeds(keyRequest{text: text}.in(dir))
		}
	}
}

// caller sends requests of the table. Any goroutine may use it.
type caller struct {
	*rig
	authorization string
}

func (g *rig) as(login string) caller {
	switch login {
	case stranger:
		return caller{g, ""}
	case ann3:
		answer, err := g.v3(stranger).Authenticate(g.ctx, "ann", "a3")
		g.ok(nil, err)
		return caller{g, answer.Token}
	}
	return caller{g, server.BasicAuth(login)}
}

// send returns the status, and the body up to the first line that matches a pattern.
func (c caller) send(request, until string) (status int, body string) {
	request, header, _ := strings.Cut(request, " | ")
	var headers []string
	if header != "" {
		headers = strings.Split(header, ": ")
	}
	if c.authorization != "" {
		headers = append(headers, "Authorization", c.authorization)
	}
	answer, err := c.open(stranger, request, headers...)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	last, lines := regexp.MustCompile(until), bufio.NewScanner(answer.Body)
	for !last.MatchString(body) && lines.Scan() {
		body += lines.Text()
	}
	return answer.StatusCode, body
}

// verdict reads no more than it needs, because a wait has no end. A v3 stream refuses in its first line.
func (c caller) verdict(request string) (status int, body string, denied bool) {
	until := "."
	if strings.Contains(request, "wait=true") {
		until = ""
	}
	status, body = c.send(request, until)
	return status, body, status == 401 || isDenial(errors.New(body))
}

func (c caller) isRefused(request string) {
	status, body, denied := c.verdict(request)
	if strings.Contains(body, rpctypes.ErrAuthOldRevision.Error()) { // etcd's client retries too
		status, body, denied = c.verdict(request)
	}
	if !denied {
		c.t.Errorf("not refused: %s: %d %s", request, status, body)
	}
}

// succeeds also accepts a missing key and a failed condition.
func (c caller) succeeds(request string) {
	status, body, denied := c.verdict(request)
	served := slices.Contains([]int{200, 201, 304, 404, 412}, status) || strings.Contains(body, "election: not leader")
	if denied || !served {
		c.t.Errorf("not served: %s: %d %s", request, status, body)
	}
}

// Each restriction meets each request of the table.
func TestRightsToKeys(t *testing.T) {
	for name, r := range restrictions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := start(t, server.Options{}, "--self", "--request-timeout=2m")
			g.fill()
			r.before(g)
			client := g.as(r.login)
			checkWaits := r.beginWaits(client)
			r.impose(g)
			checkWaits()
			const everything = "GET /v2/keys/?recursive=true&quorum=true"
			before := g.want(200, r.root, everything)
			for _, request := range r.refused(reads|writes, 0) {
				client.isRefused(request)
			}
			if after := g.want(200, r.root, everything); after != before {
				t.Errorf("refused requests have changed\n%sto\n%s", before, after)
			}
			if r.takes.has(everywhere) {
				client = g.as(ann3)
			}
			for _, request := range r.requests {
				client.succeeds(strings.Replace(request.in(allowedDir), "wait=true |", "wait=true&waitTimeout=0 |", 1)) // or no status would come
			}
		})
	}
}

// refused returns the requests that the restriction refuses, among those with and without some traits.
func (r restriction) refused(with, without traits) (all []string) {
	for _, request := range r.requests {
		if request.has(with) && !request.has(without) && r.refuses(request) {
			all = append(all, request.forbidden()...)
		}
	}
	return all
}

// beginWaits begins each wait of the table. check changes the key, which only those waits may show
// whose right the restriction has left.
func (r restriction) beginWaits(client caller) (check func()) {
	const news = "newest|bmV3ZXN0" // as text and in base64
	var waiting sync.WaitGroup
	g, count := client.rig, 0
	g.t.Cleanup(waiting.Wait)
	// On a busy machine, the waits would time out behind the first check of the password.
	client.verdict("GET /v2/keys/open")
	for _, row := range r.requests {
		if !row.has(waits) {
			continue
		}
		for _, request := range row.forbidden() {
			count++
			waiting.Go(func() {
				status, body := client.send(request, news+"|canceled")
				if regexp.MustCompile(news).MatchString(body) == r.refuses(row) {
					g.t.Errorf("after the change of rights: %s: %d %s", request, status, body)
				}
			})
		}
	}
	server.Until(g.t, "all requests wait", func() bool {
		return server.Watchers(g.t, g.Endpoint)+int(server.Metric(g.t, g.Endpoint, "etcd_debugging_mvcc_watcher_total")) == count
	})
	return func() {
		g.want(200, r.root, "PUT /v2/raw/shut/s/k newest")
		waiting.Wait()
		g.ok(nil, g.ctx.Err())
	}
}

// docs/reference/security.md warns of these rights.
func TestWhatARightToADirectoryImplies(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	g.want(201, stranger, "PUT /v2/keys/cfg/two value=secret")
	g.protect("v2")
	g.narrowV2("app", "/cfg", "/cfg")
	g.want(401, ann2, "GET /v2/keys/cfg/two")
	if listing := g.want(200, ann2, "GET /v2/keys/cfg"); !strings.Contains(listing, "secret") {
		t.Errorf("the listing is %s", listing)
	}
	g.want(401, ann2, "DELETE /v2/keys/cfg?recursive=true")
	g.want(200, ann2, "PUT /v2/keys/cfg dir=true&prevExist=true&ttl=1")
	server.Until(t, "the key has expired", func() bool {
		status, _ := g.as(root2).send("GET /v2/keys/cfg/two", ".")
		return status == 404
	})
}

// The client may list /shut, but not read what is below. No parameter may let a change there show.
// The test takes every word in the parsers for a parameter, and so includes new ones by itself.
func TestNoParameterReachesFurther(t *testing.T) {
	words := map[string]bool{}
	for _, parser := range []string{"parse/params.go", "keysapi/additions.go"} {
		for _, word := range regexp.MustCompile(`"(\w+)"`).FindAllSubmatch(must.Read(t, "../../../httpapi/internal/"+parser), -1) {
			words[string(word[1])] = true
		}
	}
	if !words["recursive"] || !words["findValue"] {
		t.Fatalf("the parameters have moved: %v", words)
	}
	delete(words, "wait")
	for name, paths := range map[string][]string{
		"v2 writer": {"keys/shut", "past/keys/shut"}, "v3 protects a share": {"keys/shut", "self/shut", "self"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, r := start(t, server.Options{}, "--self", "--request-timeout=2m"), restrictions[name]
			g.fill()
			r.before(g)
			r.impose(g)
			g.want(200, r.login, "GET /v2/keys/shut")
			client, names := g.as(r.login), slices.Collect(maps.Keys(words))
			before := client.readWithEach(paths, names)
			g.want(200, r.root, "PUT /v2/raw/shut/s/k true9")
			g.want(201, r.root, "PUT /v2/raw/shut/s/leaf9/true")
			for request, after := range client.readWithEach(paths, names) {
				if after != before[request] {
					t.Errorf("%s has changed from\n%s to\n%s", request, before[request], after)
				}
			}
		})
	}
}

// mayChange matches the moment of a read, and the number of a subdirectory's children, which belongs
// to the listing of its parent.
var mayChange = regexp.MustCompile(`"past":\{.*?\}|"count":\d+`)

// readWithEach returns the bodies of the reads that succeed with one of the parameters.
func (c caller) readWithEach(paths, parameters []string) map[string]string {
	bodies := map[string]string{}
	for _, path := range paths {
		for _, name := range parameters {
			for _, value := range []string{"true", "false", "9"} {
				request := fmt.Sprintf("GET /v2/%s?%s=%s", path, name, value)
				if status, body := c.send(request, "."); status == 200 {
					bodies[request] = mayChange.ReplaceAllString(body, "")
				}
			}
		}
	}
	return bodies
}
