package keysapi_test

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"pando/config"
	"pando/httpapi"
	"pando/internal/security/budget"
	"pando/test/harness/apitest"
)

// mapped is a rig with a small tree, and a mapping of it.
func mapped(t *testing.T) *apitest.Rig {
	g := apitest.NewRig(t, httpapi.Options{Self: config.Self{On: true, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16")}}})
	for key, value := range map[string]string{
		"web/1/port": "80", "web/1/name": "a\tb", "web/2/port": "81", "motd": "hello",
		"_self/10.0.0.1/host": "/web/1", "_self/10.0.0.2/host": "web/2/\n", "_self/127.0.0.1/host": "/web/1",
		"_self/10.0.0.0/24/motd": "/motd", "_self/0.0.0.0/0/host": "/web/2", "_self/10.0.0.1/gone": "/nothing",
	} {
		if w := g.Request("PUT", "/v2/keys/"+key, "value="+value); w.Code != 201 {
			t.Fatalf("%s: %d %s", key, w.Code, w.Body)
		}
	}
	return g
}

func ask(g *apitest.Rig, from, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest("GET", target, nil)
	r.RemoteAddr = from + ":1234"
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, r)
	return w
}

// TestSelf: each address reads what is mapped to it, under the names of the mapping, and nothing else.
func TestSelf(t *testing.T) {
	g := mapped(t)
	for _, c := range []struct{ from, target, want string }{
		{"10.0.0.1", "/v2/self", `"nodes":[{"key":"/host","dir":true,?},{"key":"/motd","value":"hello",?}]`},
		{"10.0.0.1", "/v2/self?recursive=true", `{"key":"/host","dir":true,"nodes":[{"key":"/host/name","value":"a\tb",?},{"key":"/host/port","value":"80",?}],?}`},
		{"10.0.0.1", "/v2/self/host/port", `{"action":"get","node":{"key":"/host/port","value":"80",?}}`},
		{"10.0.0.2", "/v2/self/host/port", `"value":"81"`},
		{"10.0.0.3", "/v2/self/host/port", `"value":"81"`},
		{"10.0.0.3", "/v2/self/motd", `"key":"/motd","value":"hello"`},
		{"192.168.0.1", "/v2/self/motd", `"errorCode":100,"message":"Key not found","cause":"/motd"`},
		{"10.0.0.1", "/v2/self/host/none", `"errorCode":100,"message":"Key not found","cause":"/host/none"`},
		{"10.0.0.1", "/v2/self/host/../../keys/motd", `Moved Permanently`},
		{"10.0.0.1", "/v2/self/%2Fweb", `Moved Permanently`},
		{"10.0.0.1", "/v2/self/host?recursive=maybe", `"errorCode":209`},
		{"10.0.0.1", "/v2/self/host?limit=many", `"errorCode":209`},
	} {
		if got := withoutIndexes(ask(g, c.from, c.target).Body.String()); !strings.Contains(got, c.want) {
			t.Errorf("%s asks for %s: %s\nwant %s", c.from, c.target, got, c.want)
		}
	}
	text := ask(g, "10.0.0.1", "/v2/self", "Accept", "text/plain")
	if got := text.Body.String(); got != "/host/name\ta\\tb\n/host/port\t80\n/motd\thello\n" {
		t.Errorf("as text: %q", got)
	}
	if got := ask(g, "10.0.0.1", "/v2/self/host/port", "Accept", "text/plain").Body.String(); got != "/host/port\t80\n" {
		t.Errorf("one key as text: %q", got)
	}
	if w := ask(g, "10.0.0.1", "/v2/self/host/none", "Accept", "text/plain"); w.Code != http.StatusNotFound {
		t.Errorf("a missing key as text: %d %s", w.Code, w.Body)
	}
}

func TestNameForgesNoLineInSelf(t *testing.T) {
	g := mapped(t)
	g.Request("PUT", "/v2/keys/web/2/x%0A/host/role%09admin%0Ay", "value=1")
	g.Request("PUT", "/v2/keys/web/2/dev%5Cx2dsda", "value=2")
	const want = "/host/dev\\x2dsda\t2\n/host/port\t81\n" + `/host/x\n/host/role\tadmin\ny` + "\t1\n"
	if got := ask(g, "10.0.0.2", "/v2/self/host", "Accept", "text/plain").Body.String(); got != want {
		t.Errorf("the lines are %q, want %q", got, want)
	}
}

// TestSelfBehindProxies: only who is trusted may speak for others, and only the last one that is not counts.
func TestSelfBehindProxies(t *testing.T) {
	g := mapped(t)
	for _, c := range []struct{ from, forwarded, port string }{
		{"10.9.0.1", "10.0.0.1", "80"},
		{"10.9.0.1", "10.0.0.1, 10.9.0.2", "80"},
		{"10.9.0.1", "127.0.0.1, 10.0.0.2", "81"}, // a client of a proxy on its own machine
		{"10.0.0.2", "127.0.0.1", "81"},
		{"10.0.0.1", "::1", "80"},
		{"10.0.0.1", "10.0.0.1", "80"},
		{"10.0.0.1", "", "80"},
		{"10.9.0.1", "", "81"},
		{"10.9.0.1", "10.0.0.1:5000", "80"},
		{"10.9.0.1", "[::ffff:10.0.0.1]:5000, 10.9.0.2:6000", "80"},
		{"10.9.0.1", "[::ffff:10.0.0.1]", "80"},
		{"10.9.0.1", "10.0.0.1, , 10.9.0.2,", "80"},
	} {
		w := ask(g, c.from, "/v2/self/host/port", "X-Forwarded-For", c.forwarded)
		if !strings.Contains(w.Body.String(), `"value":"`+c.port+`"`) {
			t.Errorf("%s for %q: %s, want %s", c.from, c.forwarded, w.Body, c.port)
		}
	}
}

func TestSelfMapsNothingThroughAnUntrustedProxy(t *testing.T) {
	g := mapped(t)
	for _, c := range []struct{ from, header, value string }{
		{"10.0.0.2", "X-Forwarded-For", "10.0.0.1"},
		{"127.0.0.1", "X-Forwarded-For", "10.0.0.2"},
		{"10.0.0.1", "X-Forwarded-For", "127.0.0.1, 10.0.0.2"},
		{"10.0.0.1", "X-Forwarded-For", "10.0.0.2, 127.0.0.1"},
		{"10.0.0.1", "X-Forwarded-For", "unknown"},
		{"10.0.0.1", "Forwarded", "for=10.0.0.2"},
		{"10.9.0.1", "X-Forwarded-For", "10.0.0.2, 10.0.0.1"},
	} {
		if w := ask(g, c.from, "/v2/self/host/port", c.header, c.value); w.Code != http.StatusNotFound {
			t.Errorf("%+v: %d %s, want 404", c, w.Code, w.Body)
		}
	}
}

// A client that a trusted proxy cannot name gets neither the proxy's keys, nor those that it claims.
func TestSelfMapsNothingToAnUnreadableAddress(t *testing.T) {
	g := mapped(t)
	for _, header := range [][]string{
		{"X-Forwarded-For", "unknown"},
		{"X-Forwarded-For", "unix:"},
		{"X-Forwarded-For", "10.0.0.1, unknown"},
		{"X-Forwarded-For", "10.0.0.1, web1.example:80, 10.9.0.2"},
		{"Forwarded", "for=10.0.0.1"},
	} {
		if w := ask(g, "10.9.0.1", "/v2/self/host/port", header...); w.Code != http.StatusNotFound {
			t.Errorf("%q: %d %s", header, w.Code, w.Body)
		}
		if w := ask(g, "10.9.0.1", "/v2/self", header...); strings.Contains(w.Body.String(), "host") {
			t.Errorf("%q lists %s", header, w.Body)
		}
	}
	if w := ask(g, "10.9.0.1", "/v2/self/host/port"); w.Code != http.StatusOK {
		t.Errorf("the proxy's own request: %d %s", w.Code, w.Body)
	}
}

func TestSelfIsNeverCached(t *testing.T) {
	g := mapped(t)
	address := g.Listen(t)
	for _, c := range []struct{ target, accept, want string }{
		{"/v2/self", "*/*", "no-store"},
		{"/v2/self/host/port", "*/*", "no-store"},
		{"/v2/self/host/port", "text/plain", "no-store"},
		{"/v2/self/unmapped", "*/*", "no-store"},
		{"/v2/self/host?wait=true", "*/*", "no-store"},
		{"/v2/self/host?wait=true&recursive=true&waitIndex=1", "*/*", "no-store"},
		{"/v2/self/host?wait=true&stream=true", "*/*", "no-store"},
		{"/v2/self/host?wait=true", "text/event-stream", "no-cache"},
		{"/v2/keys/motd", "*/*", ""},
	} {
		conn := apitest.Dial(t, address)
		conn.Send("GET " + c.target + " HTTP/1.1\r\nHost: localhost\r\nAccept: " + c.accept + "\r\n\r\n")
		if got := conn.Answer("GET").Header.Get("Cache-Control"); got != c.want {
			t.Errorf("%+v: Cache-Control is %q", c, got)
		}
	}
}

// TestSelfWakesForItsOwn: a watch hears of its keys and of its mapping, and of nobody else's.
func TestSelfWakesForItsOwn(t *testing.T) {
	g := mapped(t)
	c := apitest.Dial(t, g.Listen(t)) // from 127.0.0.1, which has /web/1
	r := bufio.NewReader(c.Get("/v2/self/host?wait=true&recursive=true&stream=true").Body)
	g.Request("PUT", "/v2/keys/_self/10.0.0.2", "dir=true&prevExist=true&ttl=1")
	g.Expire(t, apitest.Time.Add(time.Minute))
	for i, write := range []string{"web/2/port", "_self/10.0.0.1/host", "other", "web/1/port", "_self/127.0.0.1/host"} {
		g.Request("PUT", "/v2/keys/"+write, fmt.Sprintf("value=/web/%d", i))
	}
	if got := line(t, r); !strings.Contains(got, `"node":{"key":"/host/port","value":"/web/3"`) || strings.Contains(got, `"/web/1/port"`) {
		t.Errorf("got %s", got)
	}
	if got := line(t, r); !strings.HasPrefix(got, `{"action":"set","node":{"key":"/host","modifiedIndex"`) {
		t.Errorf("got %s", got)
	}
	if _, err := r.ReadByte(); err == nil {
		t.Error("the stream goes on with keys that are no longer the client's")
	}
}

// A member that lags takes no client back before its waitIndex.
func TestSelfWaitsForALaterIndex(t *testing.T) {
	g := mapped(t)
	next := g.View().Index + 1
	target := fmt.Sprint("/v2/self/host/port?wait=true&waitIndex=", next+1)
	if got := ask(g, "127.0.0.1", target+"&waitTimeout=0").Body.String(); !strings.Contains(got, fmt.Sprintf(`"index":%d}`, next)) {
		t.Errorf("got %s", got)
	}
	r := bufio.NewReader(apitest.Dial(t, g.Listen(t)).Get(target).Body)
	g.Request("PUT", "/v2/keys/web/1/port", "value=early")
	g.Request("PUT", "/v2/keys/web/1/port", "value=awaited")
	if got := line(t, r); !strings.Contains(got, "awaited") {
		t.Errorf("got %s", got)
	}
}

// TestMappingIsForRoot: whoever could write there could have any key read.
func TestMappingIsForRoot(t *testing.T) {
	g := mapped(t)
	g.As("", "PUT", "/v2/auth/users/root", `{"user":"root","password":"pw"}`)
	if w := g.As("", "PUT", "/v2/auth/enable", ""); w.Code != http.StatusOK {
		t.Fatal(w.Code, w.Body)
	}
	if w := g.Request("PUT", "/v2/keys/_self/127.0.0.1/all", "value=/"); w.Code != http.StatusUnauthorized {
		t.Errorf("a guest: %d %s", w.Code, w.Body)
	}
	if w := g.Request("PUT", "/v2/keys/_selfish", "value=1"); w.Code != http.StatusCreated {
		t.Errorf("another key: %d %s", w.Code, w.Body)
	}
}

// The root of /v2/self is listed like a root of /v2/keys that has the same nodes.
func TestSelfRootTakesTheParameters(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{Self: config.Self{On: true}})
	for key, value := range map[string]string{
		"a/deep/x": "%ff", "a/_hidden": "x", "b": "text", "c/x": "1",
		"_self/10.0.0.1/a": "/a", "_self/10.0.0.1/b": "/b", "_self/10.0.0.1/c": "/c",
	} {
		g.Request("PUT", "/v2/keys/"+key, "value="+value)
	}
	want := map[string]string{}
	for query := range strings.FieldsSeq(`sorted=true encoding=base64 values=false limit=1 after=a depth=2
		find=x find=a/d findValue=text countKeys=true excerpt=2`) {
		for _, q := range []string{query, query + "&recursive=true"} {
			want[q] = g.Request("GET", "/v2/keys?"+q, "").Body.String()
		}
	}
	g.Request("PUT", "/v2/keys/unmapped/x", "value=text")
	for query, listing := range want {
		if got := ask(g, "10.0.0.1", "/v2/self?hidden=true&"+query).Body.String(); got != listing {
			t.Errorf("%s:\n got %swant %s", query, got, listing)
		}
	}
}

func TestSelfShowsTheNameThatWasAskedFor(t *testing.T) {
	g := mapped(t)
	for name, key := range map[string]string{"all": "/web", "1st": "/web/1", "_top": "/", "lost": "/no/thing"} {
		g.Request("PUT", "/v2/keys/_self/10.0.0.1/"+name, "value="+key)
	}
	g.Request("PUT", "/v2/keys/web/1/port", "value=82")
	watch := fmt.Sprint("?wait=true&recursive=true&waitIndex=", g.View().Index)
	for target, key := range map[string]string{
		"/host/port": "/host/port", "/1st/port": "/1st/port", "/all/1/port": "/all/1/port", "/_top": "/_top/motd",
		"/all" + watch: "/all/1/port", "/host" + watch: "/host/port", watch: "/1st/port",
		"": "/_top", "/1st/none": "/1st/none", "/10": "/10", "/lost": "/lost",
	} {
		if got := ask(g, "10.0.0.1", "/v2/self"+target).Body.String(); !strings.Contains(got, `:"`+key+`"`) {
			t.Errorf("%s lacks %s: %s", target, key, got)
		}
	}
}

func TestSelfSendsThePreferredFormat(t *testing.T) {
	g := mapped(t)
	for accept, want := range map[string]string{
		"application/json, text/plain, */*": "{", "*/*": "{", "text/plain;q=0": "{", "text/plain;q=0.5, application/json": "{",
		"text/plain, application/json": "/", "application/json;q=0.1, text/plain; charset=utf-8": "/",
	} {
		if got := ask(g, "10.0.0.1", "/v2/self", "Accept", accept).Body.String(); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", accept, got)
		}
	}
}

// A PUT that only sets a TTL empties the value, and so does a script's unset variable.
func TestEmptyMappingMapsNothing(t *testing.T) {
	for _, form := range []string{"ttl=600&prevExist=true", "value=", "value=+%0A"} {
		g := mapped(t)
		g.Request("PUT", "/v2/keys/_self/192.168.0.1/me", "value=/motd")
		g.Request("PUT", "/v2/keys/_self/192.168.0.1/me", form)
		if got := ask(g, "192.168.0.1", "/v2/self", "Accept", "text/plain").Body.String(); got != "/host/port\t81\n" {
			t.Errorf("after %s, the client reads %q", form, got)
		}
		if w := ask(g, "192.168.0.1", "/v2/self/me/motd"); w.Code != http.StatusNotFound {
			t.Errorf("after %s: %d %s", form, w.Code, w.Body)
		}
	}
}

// However a mapping ends or is overridden, the stream gets one last event, and no later value.
func TestSelfStreamEndsWithItsMapping(t *testing.T) {
	for _, c := range []struct{ client, name, mapping, method, key string }{
		{"10.1.0.1", "_me", "10.1.0.1", "DELETE", "10.1.0.1/_me"},
		{"10.1.0.1", "_me", "10.1.0.0/24", "DELETE", "10.1.0.0/24/_me"},
		{"10.1.0.1", "_me", "10.1.0.0/24", "PUT", "10.1.0.0/24/_me?value=/motd"},
		{"10.1.0.1", "me", "10.1.0.0/16", "PUT", "10.1.0.0/24/me?value=/motd"},
		{"10.1.0.1", "me", "10.1.0.0/24", "expire", "10.1.0.0"},
		{"10.1.0.1", "me", "10.1.0.0/24", "expire", "10.1.0.0/24"},
		{"10.1.0.1", "me", "10.1.0.1", "expire", "10.1.0.1"},
		{"10.1.0.1", "me", "10.1.0.1", "expire", ""},
		{"fe80::1%eth0", "me", "fe80::/64", "DELETE", "fe80::/64/me"},
	} {
		for _, route := range []string{"/v2/self/" + c.name, "/v2/self"} {
			g := apitest.NewRig(t, httpapi.Options{Self: config.Self{On: true, TrustedProxies: loopback}})
			g.Request("PUT", "/v2/keys/_self/"+c.mapping+"/"+c.name, "value=/web")
			if c.method == "expire" {
				g.Request("PUT", "/v2/keys/_self/"+c.key, "dir=true&prevExist=true&ttl=1")
			}
			conn := apitest.Dial(t, g.Listen(t))
			conn.Send("GET " + route + "?wait=true&recursive=true&stream=true HTTP/1.1\r\n" +
				"Host: localhost\r\nX-Forwarded-For: " + c.client + "\r\n\r\n")
			stream := bufio.NewReader(conn.Answer("GET").Body)
			g.Request("PUT", "/v2/keys/web/k", "value=before")
			if c.method == "expire" {
				g.Expire(t, apitest.Time.Add(time.Minute))
			} else {
				g.Request(c.method, "/v2/keys/_self/"+c.key, "")
			}
			g.Request("PUT", "/v2/keys/web/k", "value=after")
			if first, last := line(t, stream), line(t, stream); !strings.Contains(first, "before") || strings.Contains(last, "value") {
				t.Errorf("%s, %v: the stream has %s%s", route, c, first, last)
			} else if _, err := stream.ReadByte(); err == nil {
				t.Errorf("%s, %v: the stream continues", route, c)
			}
		}
	}
}

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

// No watcher gets an event for a refresh, or for a hidden key that it has not named.
func TestSelfStreamEndsWithoutAnEvent(t *testing.T) {
	for _, change := range []string{"127.0.0.0/8/_me?dir=true&refresh=true&ttl=600", "127.0.0.1/_me?value=/motd"} {
		g := mapped(t)
		g.Request("PUT", "/v2/keys/_self/127.0.0.0/8/_me", "value=/web/1")
		stream := apitest.Dial(t, g.Listen(t)).Get("/v2/self/_me?wait=true&recursive=true&stream=true").Body
		g.Request("PUT", "/v2/keys/_self/"+change, "")
		g.Request("PUT", "/v2/keys/web/1/port", "value=after")
		if got, _ := bufio.NewReader(stream).ReadString('\n'); got != "" {
			t.Errorf("after %s, the stream has %s", change, got)
		}
	}
}

func TestSelfStreamOutlastsAnotherHiddenName(t *testing.T) {
	g := mapped(t)
	g.Request("PUT", "/v2/keys/_self/127.0.0.0/8/_other", "value=/web/2")
	stream := subscribe(t, g, "/v2/self/host?wait=true&recursive=true&stream=true", "")
	g.Request("PUT", "/v2/keys/_self/127.0.0.1/_other", "value=/motd")
	g.Request("PUT", "/v2/keys/web/1/port", "value=after")
	if got := line(t, stream); !strings.Contains(got, "after") {
		t.Errorf("the stream has %s", got)
	}
}

// A hidden name could be mapped in 130 directories of an IPv6 client. Its watch must not pay for them all.
func TestWatchOfAHiddenNameIsCheap(t *testing.T) {
	watches := budget.New(budget.Options{})
	g := apitest.NewRig(t, httpapi.Options{Budget: watches, Self: config.Self{On: true, TrustedProxies: loopback}})
	g.Request("PUT", "/v2/keys/_self/::/0/_me", "value=/web")
	subscribe(t, g, "/v2/self?wait=true", "X-Forwarded-For: 2001:db8::1\r\n")
	if cost := watches.Usage().Used.Watchers; cost != 1 {
		t.Errorf("the watch counts as %d", cost)
	}
}
