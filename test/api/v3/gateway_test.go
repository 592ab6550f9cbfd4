package v3

import (
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// jsonRequests are in the order in which they are made. YQ== is the key a.
var jsonRequests = []struct{ path, body string }{
	{"kv/range", `{"key":"YQ=="}`},
	{"kv/put", `{"key":"YQ==","value":"YWI="}`},
	{"kv/put", `{"key":"YQ==","value":"YQ==","prev_kv":true}`},
	{"kv/range", `{"key":"YQ==","range_end":"Yg==","sort_order":"DESCEND","sort_target":"MOD"}`},
	{"kv/range", `{"key":"YQ==","revision":"1"}`},
	{"kv/range", `{"key":"YQ==","revision":99}`},
	{"kv/range", `{"key":""}`},
	{"kv/range", `{`},
	{"kv/none", `{}`},
	{"kv/txn", `{"compare":[{"key":"YQ==","target":"VALUE","result":"EQUAL","value":"YQ=="}],"success":[{"request_range":{"key":"YQ=="}}]}`},
	{"lease/grant", `{"TTL":300,"ID":77}`},
	{"lease/grant", `{"TTL":300,"ID":77}`},
	{"lease/keepalive", `{"ID":77}`},
	{"lease/leases", `{}`},
	{"kv/lease/leases", `{}`},
	{"lock/lock", `{"name":"bG9jaw==","lease":77}`},
	{"election/campaign", `{"name":"ZQ==","lease":77,"value":"YQ=="}`},
	{"election/leader", `{"name":"ZQ=="}`},
	{"kv/deleterange", `{"key":"YQ=="}`},
	{"lease/revoke", `{"ID":77}`},
	{"lease/revoke", `{"ID":77}`},
	{"kv/compaction", `{"revision":3}`},
	{"kv/range", `{"key":"YQ==","revision":2}`},
}

// TestJSONIsEtcds: the gateway answers as that of etcd 3.4 does, errors and their status included.
func TestJSONIsEtcds(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	ours, theirs := start(t, ""), server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	for _, r := range jsonRequests {
		for _, prefix := range []string{"/v3/", "/v3beta/"} {
			if prefix == "/v3beta/" && r.path != "kv/range" {
				continue
			}
			gotCode, got := server.Post(t, ours.Endpoint+prefix+r.path, r.body)
			wantCode, want := server.Post(t, theirs.Endpoint+prefix+r.path, r.body)
			if wantCode == http.StatusPreconditionFailed {
				wantCode = http.StatusBadRequest // as in 3.5
			}
			if gotCode != wantCode || !reflect.DeepEqual(comparable(t, got), comparable(t, want)) {
				t.Errorf("%s%s %s:\n got %d %s\nwant %d %s", prefix, r.path, r.body, gotCode, got, wantCode, want)
			}
		}
	}
	if code, text := server.Post(t, ours.Endpoint+"/v3/kv/put", `{"key":"YQ==","value":"`+strings.Repeat("AAAA", 1<<20)+`"}`); code != http.StatusBadRequest || !strings.Contains(text, "too large") {
		t.Errorf("4 MiB: %d %.200s", code, text)
	}
}

func TestEveryPrefixHasTheSameRules(t *testing.T) {
	t.Parallel()
	s := start(t, "", cheap, "--max-request-bytes=10000")
	c := connect(t, s)
	protect(t, c)
	ann, err := c.Authenticate(server.Context(t), "ann", "annpw")
	must.Succeed(t, err)
	const hers, form = `{"key":"YS8x"}`, "application/x-www-form-urlencoded; charset=utf-8"
	asAnn := func(header ...string) []string { return append(header, "Authorization", ann.Token) }
	for _, r := range []struct {
		body   string
		header []string
		status int
		text   string
	}{
		{hers, asAnn(), 200, "revision"},
		{hers, nil, 400, "user name is empty"},
		{`{"key":"Yg=="}`, asAnn(), 403, "permission denied"},
		{hers, asAnn("Sec-Fetch-Site", "cross-site"), 403, "other sites"},
		{`{"key":"YS8x","value":"` + strings.Repeat("AAAA", 5000) + `"}`, asAnn(), 400, "too large"},
		// The defaults of the gateway's library differ in the following cases.
		{hers, []string{"Grpc-Metadata-Authorization", ann.Token}, 200, "revision"},
		{hers, asAnn("Grpc-Timeout", "0S"), 200, "revision"},
		{hers, asAnn("X-HTTP-Method-Override", "POST", "Content-Type", form), 200, "revision"},
		{hers, asAnn("X-Forwarded-For", "é, 192.0.2.1"), 500, "non-printable"},
		{hers, []string{"Authorization", "é"}, 500, "non-printable"},
	} {
		for _, prefix := range []string{"/v3/", "/v3beta/", "/v3alpha/"} {
			status, text, err := server.Fetch(http.DefaultClient, "POST", s.Endpoint+prefix+"kv/put", r.body, r.header...)
			if status != r.status || !strings.Contains(text, r.text) {
				t.Errorf("%s %.20s %q: got %d %s, %v", prefix, r.body, r.header, status, text, err)
			}
		}
	}
}

func TestAnErrorInJSONHasNoTrailer(t *testing.T) {
	t.Parallel()
	url, put := start(t, "").Endpoint+"/v3beta/kv/put", `{"key":"YQ==","lease":5}`
	r, err := http.NewRequestWithContext(t.Context(), "POST", url, strings.NewReader(put))
	must.Succeed(t, err)
	r.Header.Set("TE", "trailers")
	resp, err := http.DefaultClient.Do(r)
	must.Succeed(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must.Succeed(t, err)
	if resp.StatusCode != 404 || !strings.Contains(string(body), "lease not found") || len(resp.Trailer) > 0 {
		t.Errorf("%s: %s, with the trailer %v", resp.Status, body, resp.Trailer)
	}
}

// comparable is an answer without what two clusters need not have in common.
func comparable(t *testing.T, text string) any {
	t.Helper()
	if !strings.HasPrefix(text, "{") {
		return text
	}
	text = strings.ReplaceAll(text, "unexpected end of JSON input", "unexpected EOF") // etcd was built with an older Go
	var answer map[string]any
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	inner, streamed := answer["result"].(map[string]any)
	if !streamed {
		inner = answer
	}
	if header, ok := inner["header"].(map[string]any); ok {
		delete(header, "cluster_id")
		delete(header, "member_id")
		delete(header, "raft_term")
	}
	return answer
}

// TestWatchInJSON: a watch goes on after its request has been read whole.
func TestWatchInJSON(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	r, err := http.Post(s.Endpoint+"/v3/watch", "", strings.NewReader(`{"create_request":{"key":"YQ=="}}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	messages := json.NewDecoder(r.Body)
	var m struct {
		Result struct {
			Created bool
			Events  []struct{ KV struct{ Value []byte } }
		}
	}
	if err := messages.Decode(&m); err != nil || !m.Result.Created {
		t.Fatalf("%+v, %v", m, err)
	}
	for _, value := range []string{"YQ==", "YWI="} {
		server.Post(t, s.Endpoint+"/v3/kv/put", `{"key":"YQ==","value":"`+value+`"}`)
		m.Result.Events = nil
		if err := messages.Decode(&m); err != nil || len(m.Result.Events) != 1 || len(m.Result.Events[0].KV.Value) == 0 {
			t.Fatalf("%+v, %v", m, err)
		}
	}
}

// TestDowngradeIsRefused: the refusal says where to read on.
func TestDowngradeIsRefused(t *testing.T) {
	t.Parallel()
	code, text := server.Post(t, start(t, "").Endpoint+"/v3/maintenance/downgrade", `{"action":"ENABLE","version":"3.4"}`)
	if code != http.StatusNotImplemented || !strings.Contains(text, "migration.md") {
		t.Errorf("%d %s", code, text)
	}
}
