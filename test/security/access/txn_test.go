package access

import (
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// txn makes a request of operations such as `GET /a "prevValue":"1"`.
func txn(ops ...string) string {
	for i, op := range ops {
		parts := strings.SplitN(op, " ", 3)
		parts[0], parts[1] = `"method":"`+parts[0]+`"`, `"key":"`+parts[1]+`"`
		ops[i] = "{" + strings.Join(parts, ",") + "}"
	}
	return `POST /v2/txn {"ops":[` + strings.Join(ops, ",") + "]}"
}

func TestRightsOfATransaction(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{}, "--cors=http://friend.example")
	g.want(403, stranger, txn("PUT /a"), "Origin", "http://other.example")
	g.want(200, stranger, txn("PUT /app/k", "PUT /flat/k", "PUT /drop/d/k"), "Origin", "http://friend.example")
	g.protectV2(stranger)
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	g.want(200, root2, `PUT /v2/auth/roles/app {"role":"app","revoke":{"kv":{"read":["/*"],"write":["/*"]}},`+
		`"grant":{"kv":{"read":["/app/*","/flat"],"write":["/app/*","/drop/*","/_*"]}}}`)
	g.want(401, ann2, txn("PUT /app/new", "PUT /_self/x"))
	g.want(404, ann2, "GET /v2/keys/app/new")
	if body := g.want(200, ann2, txn("GET /flat", "GET /app/", "PUT /drop/x")); strings.Count(body, `"tag"`) != 1 ||
		!strings.Contains(body, `"/app","dir":true,"tag"`) {
		t.Error(body)
	}
	for _, route := range []string{"keys", "past/keys"} {
		if body := g.want(200, ann2, "GET /v2/"+route+"/app/?tag=true"); !strings.Contains(body, `"tag"`) {
			t.Error(body)
		}
	}
}

func TestTransactionOnAShareThatV3Protects(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.ok(g.pando("share", "/top/s"))
	g.want(200, stranger, txn("PUT /top/s/k"))
	g.protectV3(stranger)
	if body := g.want(200, stranger, txn("GET /top", "PUT /open")); strings.Contains(body, "tag") {
		t.Error(body)
	}
	g.want(200, root3, txn("PUT /top/s/k"))
}
