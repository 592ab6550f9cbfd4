package keysapi_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/keysapi"
	"pando/test/harness/apitest"
)

func TestOpenAPIHasEveryAdditionAndMethod(t *testing.T) {
	api := apitest.LoadOpenAPI(t)
	api.Expect("GET /v2/keys", append(keysapi.AddedParameters(), "recursive", "sorted", "quorum", "wait", "waitIndex", "stream"))
	api.Expect("GET,HEAD /v2/raw/{key}", keysapi.RawReadParameters)
	api.Expect("PUT /v2/raw/{key}", keysapi.RawWriteParameters)
	api.Expect("DELETE /v2/raw/{key}", keysapi.RawDeleteParameters)
	api.Expect("POST /v2/txn", []string{"encoding"})
	for _, path := range []string{"/v2/keys/{key}", "/v2/raw/{key}"} {
		allowed := apitest.NewRig(t, httpapi.Options{}).Request("PATCH", path, "").Header().Get("Allow")
		api.Compare("the methods of "+path, slices.Collect(maps.Keys(api.Paths.Value(path).Operations())), strings.Split(allowed, ","))
	}
}
