package access

import (
	"testing"

	"pando/test/harness/server"
)

func TestGuestsRecursiveRequestNeedsTheKeysBelow(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.want(201, stranger, "PUT /v2/keys/app/sub/a value=1")
	g.want(201, stranger, `PUT /v2/auth/roles/guest {"role":"guest","permissions":{"kv":{"read":["/","/app"],"write":["/app"]}}}`)
	g.protect("v2")
	g.want(200, stranger, "GET /v2/keys/")
	g.want(401, stranger, "GET /v2/keys/?recursive=true")

	recursive := []string{
		"GET /v2/keys/app?recursive=true", "GET /v2/keys/app?recursive=true&wait=true&waitIndex=1",
		"DELETE /v2/keys/app?recursive=true",
	}
	for _, request := range recursive {
		g.want(401, stranger, request)
	}
	g.want(200, root2, "GET /v2/keys/app/sub/a")

	g.want(200, root2, `PUT /v2/auth/roles/guest {"role":"guest","grant":{"kv":{"read":["/app/*"],"write":["/app/*"]}}}`)
	for _, request := range recursive {
		g.want(200, stranger, request)
	}
}
