package openapi

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/conformance/rawhttp"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func send(t *testing.T, s *server.Server, method, target, body string) rawhttp.Reply {
	t.Helper()
	host := strings.TrimPrefix(s.Endpoint, "http://")
	c, err := rawhttp.Dial(host)
	must.Succeed(t, err)
	defer c.Close()
	header := []rawhttp.Header{{Name: "Host", Value: host}, {Name: "Content-Length", Value: fmt.Sprint(len(body))}}
	reply, err := c.RoundTrip(rawhttp.Request(method, target, "1.1", header, []byte(body)), method == "HEAD", server.Patience)
	must.Succeed(t, err)
	return reply
}

// The conformance cases were recorded from etcd, and so lack Pando's own routes and parameters.
func TestAdditionsMatchTheDescription(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--site", "north", "--ui", "off"}})
	if server.Get(t, s.Endpoint+"/openapi.yaml") != string(must.Read(t, "../../../docs/openapi.yaml")) {
		t.Error("the member does not serve docs/openapi.yaml")
	}
	for _, c := range []struct {
		request, body string
		status        int
	}{
		{"PUT /v2/raw/a%2Fb%2Fc?ttl=3600", strings.Repeat("hay ", 50) + "needle", 201},
		{"PUT /v2/raw/a/%FF", "\xff", 201},
		{"PUT /v2/raw/a/%FF?noValueOnSuccess=true", "\xfe", 200},
		{"PUT /v2/raw/a/b/c?prevExist=false", "", 412},
		{"PUT /v2/raw/a/b/c?misspelt=1", "", 400},
		{"GET /v2/raw/a/b/c", "", 200},
		{"HEAD /v2/raw/a/b/c", "", 200},
		{"GET /v2/raw/a", "", 403},
		{"GET /v2/raw/absent?wait=true&waitTimeout=0", "", 404},
		{"GET /v2/keys?values=false", "", 200},
		{"GET /v2/keys/a?limit=1&tag=true", "", 200},
		{"GET /v2/keys/a?after=b&encoding=base64", "", 200},
		{"GET /v2/keys/a?recursive=true&findValue=needle&excerpt=20", "", 200},
		{"GET /v2/keys/a?recursive=true&countKeys=true", "", 200},
		{"GET /v2/keys/a?wait=true&waitTimeout=0", "", 200},
		{"POST /v2/txn", `{"ops":[{"method":"GET","key":"/a"},{"method":"GET","key":"/absent"},{"method":"PUT","key":"/a/b/c"}]}`, 200},
		{"POST /v2/txn", `{"ops":[{"method":"GET","key":"/a","prevTag":"old"}]}`, 412},
		{"POST /v2/txn", `{`, 400},
		{"DELETE /v2/raw/a/b/c?prevValue=other", "", 412},
		{"DELETE /v2/raw/a/b/c", "", 200},
		{"GET /v2/members", "", 200},
		{"GET /health?serializable=true", "", 200},
		{"GET /livez", "", 200},
		{"GET /readyz?verbose=true&exclude=linearizable_read", "", 200},
		{"GET /v2/auth/self", "", 200},
	} {
		method, target, _ := strings.Cut(c.request, " ")
		reply := send(t, s, method, target, c.body)
		if reply.Status != c.status {
			t.Errorf("%s: status %d, want %d: %s", c.request, reply.Status, c.status, reply.Body)
		}
		if err := Check(method, target, reply); err != nil {
			t.Error(err)
		}
	}
}

func TestRolesMatchTheDescription(t *testing.T) {
	s := server.Start(t, server.Options{})
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/users/root", `{"user":"root","password":"r"}`)
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/roles/guest", `{"role":"guest","permissions":{"kv":{"read":["/a"]}}}`)
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/enable", "")
	must.Succeed(t, Check("GET", "/v2/auth/self", send(t, s, "GET", "/v2/auth/self", "")))
}

func TestWrongResponsesAreRefused(t *testing.T) {
	header := []rawhttp.Header{{Name: "content-type", Value: "application/json"}, {Name: "x-etcd-index", Value: "4"}}
	const target, event = "/v2/keys/a/b?wait=true", `{"action":"set"}` + "\n"
	must.Succeed(t, Check("GET", target, rawhttp.Reply{Status: 200, Header: header, Body: []byte(event)}))
	for name, reply := range map[string]rawhttp.Reply{
		"an unknown status": {Status: 202, Header: header, Body: []byte(event)},
		"a missing header":  {Status: 200, Header: header[:1], Body: []byte(event)},
		"an unknown field":  {Status: 200, Header: header, Body: []byte(`{"action":"set","node":{"nodes":[{"new":1}]}}` + "\n")},
		"a bad later event": {Status: 200, Header: header, Body: []byte(event + "{}\n")},
	} {
		if Check("GET", target, reply) == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
