//go:build long

package raw

import (
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// guardCase is a request that both routes have to answer alike.
type guardCase struct {
	login, header string
	request       string // such as "PUT /k?ttl=5 value", without the route
	status        int
	text          string // of the body
}

// share gives both APIs the directory /s.
func share(w way) {
	w.want(201, "PUT /v2/raw/s/k secret")
	w.want(200, "PUT /v2/shares/s")
}

func protectV3(w way) {
	c, ok := content.Connect(w.t, w.endpoint), must.Return(w.t)
	ok(c.UserAdd(w.t.Context(), "root", "r"))
	ok(c.UserGrantRole(w.t.Context(), "root", "root"))
	ok(c.AuthEnable(w.t.Context()))
}

func TestBothRoutesHaveTheSameGuards(t *testing.T) {
	const foreign, friend = "Origin: http://other.example", "Origin: http://friend.example"
	large := strings.Repeat("v", 100_000)
	for name, group := range map[string]struct {
		args    []string
		prepare func(way)
		cases   []guardCase
		then    func(way)
	}{
		"rights": {
			prepare: way.protect,
			cases: []guardCase{
				{root, "", "PUT /open hello", 201, ""},
				{root, "", "PUT /closed secret", 201, ""},
				{"", "", "GET /open", 200, "hello"},
				{"", "", "PUT /open other", 401, `"errorCode":110`},
				{"", "", "GET /closed", 401, `"errorCode":110`},
				{"", "", "HEAD /closed", 401, ""},
				{"", "", "GET /closed?quorum=true", 401, ""},
				{"", "", "GET /closed?wait=true", 401, ""},
				{"", "", "GET /missing?wait=true", 401, ""},
				{"", "If-None-Match: *", "GET /closed", 401, ""},
				{"ann:wrong", "", "GET /open", 401, ""},
				{ann, "", "PUT /app/_k hidden", 201, ""},
				{ann, "", "GET /%61pp/_k", 200, "hidden"},
				{ann, "", "PUT /exact 1", 201, ""},
				{ann, "", "GET /exact/", 401, ""},
				{ann, "", "GET /closed", 401, ""},
				{ann, `If-Match: "1"`, "GET /closed", 401, ""},
				{ann, "", "DELETE /closed", 401, ""},
				{"", "", "DELETE /open", 401, ""},
				{ann, "", "DELETE /exact", 200, ""},
				{ann, "", "PUT /closed?prevValue=guess 1", 401, ""},
				{ann, "", "PUT /_self/10.0.0.1/m /closed", 401, ""},
				{root, "", "PUT /_self/10.0.0.1/m /closed", 201, ""},
			},
			then: func(w way) {
				for _, text := range []string{`"user":"root"`, `"user":"ann"`} { // a write, and a refusal
					server.Until(w.t, "a record with "+text, func() bool {
						return strings.Contains(w.as(root).want(200, "GET /v2/history?key=/closed").body, text)
					})
				}
			},
		},
		"quota and sizes": {
			args: []string{"--quota-v2-bytes=150000", "--max-body-bytes=110000"},
			cases: []guardCase{
				{"", "", "PUT /a " + large + large, 400, "too large"},
				{"", "Transfer-Encoding: chunked", "PUT /a " + large + large, 400, "too large"},
				{"", "", "PUT " + strings.Repeat("/a", 5000) + " 1", 400, "too deep"},
				{"", "", "GET " + strings.Repeat("/a", 5000) + "?wait=true", 400, "too deep"},
				{"", "", "PUT /a " + large, 201, ""},
				{"", "", "PUT /b " + large, 403, `"errorCode":111`},
				{"", "", "PUT /a small", 200, ""},
				{"", "", "PUT /b " + large, 201, ""},
			},
		},
		"watchers": {
			args:    []string{"--max-watchers=1"},
			prepare: func(w way) { w.wait("/first") },
			cases:   []guardCase{{"", "", "GET /second?wait=true", 503, "too many watchers"}},
		},
		"a share": {
			prepare: share,
			cases: []guardCase{
				{"", "", "PUT /s/k?prevValue=secret new\xff", 200, ""},
				{"", "", "PUT /s/k?prevValue=secret other", 412, ""},
				{"", "", "PUT /s/gone 1", 201, ""},
				{"", "", "DELETE /s/gone", 200, ""},
			},
			then: func(w way) {
				got, err := content.Connect(w.t, w.endpoint).Get(w.t.Context(), "/s/", clientv3.WithPrefix())
				if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "new\xff" {
					w.t.Errorf("v3 has %v, %v", got, err)
				}
			},
		},
		"a share that v3 protects": {
			prepare: func(w way) { share(w); protectV3(w) },
			cases: []guardCase{
				{"", "", "GET /s/k", 401, ""},
				{"", "", "GET /s/none?wait=true", 401, ""},
				{"", "", "PUT /s/k 1", 401, ""},
				{"", "", "DELETE /s/k", 401, ""},
				{"", "", "PUT /side 1", 201, ""},
				{root, "", "GET /s/k", 200, "secret"},
			},
		},
		"other sites": {
			args: []string{"--cors=http://friend.example", "--host-whitelist=127.0.0.1"},
			cases: []guardCase{
				{"", foreign + "\nSec-Fetch-Site: cross-site", "PUT /k 1", 403, "pages of other sites"},
				{"", foreign, "POST /k 1", 403, "pages of other sites"},
				{"", "Host: rebound.example", "GET /k", 421, "--host-whitelist"},
				{"", friend + "\nSec-Fetch-Site: cross-site", "PUT /k 1", 201, ""},
			},
		},
		"v2 is off": {
			args: []string{"--enable-v2=false"},
			cases: []guardCase{
				{"", "", "GET /k?wait=true", 404, "the v2 API is off"},
				{"", "", "PUT /k 1", 404, "the v2 API is off"},
				{"", "", "PUT /k?ttl=x 1", 404, "the v2 API is off"},
				{"", "", "DELETE /k", 404, "the v2 API is off"},
			},
		},
	} {
		for route, field := range map[string]string{"keys": "value=", "raw": ""} {
			t.Run(name+"/"+route, func(t *testing.T) {
				t.Parallel()
				w := start(t, group.args...)
				if group.prepare != nil {
					group.prepare(w)
				}
				for _, c := range group.cases {
					parts := strings.SplitN(c.request, " ", 3)
					request := parts[0] + " /v2/" + route + parts[1]
					if len(parts) == 3 {
						request += " " + field + parts[2]
					}
					a := w.as(c.login).with(strings.Split(c.header, "\n")...).send(request)
					if a.status != c.status || !strings.Contains(a.body, c.text) {
						t.Errorf("%q, %q, %.60q: %v; want %d with %q", c.login, c.header, request, a, c.status, c.text)
					}
				}
				if group.then != nil {
					group.then(w)
				}
			})
		}
	}
}

func TestRightsChangeDuringAWait(t *testing.T) {
	t.Parallel()
	w := start(t).with("Content-Type: application/json")
	stranger := w.wait("/app/early")
	w.protect()
	admin := w.as(root)
	admin.want(201, "PUT /v2/raw/app/early secret")
	stranger(401) // before further waits are counted, because this one also ends without an event

	kept, revoked, locked := w.as(ann).wait("/app/a"), w.as(ann).wait("/exact"), w.as(ann).wait("/app/b")
	admin.want(200, `PUT /v2/auth/roles/app {"role":"app","revoke":{"kv":{"read":["/exact"]}}}`)
	admin.want(201, "PUT /v2/raw/app/a secret")
	admin.want(201, "PUT /v2/raw/exact secret")
	revoked(401)
	kept(200)
	admin.want(200, `PUT /v2/auth/users/ann {"user":"ann","password":"new"}`)
	admin.want(201, "PUT /v2/raw/app/b secret")
	locked(401)
}

// A member cannot check v3's root without waiting, so that login is checked again in another way.
func TestAWaitInAShare(t *testing.T) {
	t.Parallel()
	w := start(t)
	share(w)
	stranger, admin := w.wait("/s/new"), w.as(root).wait("/s/new")
	protectV3(w)
	c := content.ConnectWith(t, clientv3.Config{Endpoints: []string{w.endpoint}, Username: "root", Password: "r"})
	must.Return(t)(c.Put(t.Context(), "/s/new", "by v3"))
	stranger(401)
	if a := admin(200); a.body != "by v3" {
		t.Error(a)
	}
}

func TestTooLargeValueNamesTheLimit(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--memory-limit=40"}})
	for size, limit := range map[int]string{4_300_000: "4194304 bytes.*--memory-limit", 11_000_000: "10485760 bytes.*--max-body-bytes"} {
		_, err := server.FetchOK(server.HTTPClient(nil), "PUT", s.Endpoint+"/v2/raw/k", strings.Repeat("v", size))
		if err == nil || !regexp.MustCompile(`"errorCode":210,.*`+limit).MatchString(err.Error()) {
			t.Errorf("%d bytes: %v; want error 210 with %s", size, err, limit)
		}
	}
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/k"); a.OK() {
		t.Error("the key was written")
	}
}
