package httpapi

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestOpenAPIHasEveryAdditionAndMethod(t *testing.T) {
	api := LoadOpenAPI(t)
	api.Expect("GET /v2/keys", append(AddedParameters(), "recursive", "sorted", "quorum", "wait", "waitIndex", "stream"))
	api.Expect("GET,HEAD /v2/raw/{key}", rawReadParameters)
	api.Expect("PUT /v2/raw/{key}", rawWriteParameters)
	api.Expect("DELETE /v2/raw/{key}", rawDeleteParameters)
	api.Expect("POST /v2/txn", []string{"encoding"})
	for _, path := range []string{"/v2/keys/{key}", "/v2/raw/{key}"} {
		allowed := newRig(t, Options{}).do("PATCH", path, "").Header().Get("Allow")
		api.Compare("the methods of "+path, slices.Collect(maps.Keys(api.Paths.Value(path).Operations())), strings.Split(allowed, ","))
	}
}
