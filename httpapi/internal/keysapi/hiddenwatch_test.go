package keysapi_test

import (
	"bufio"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestWatchOfHiddenKeys(t *testing.T) {
	for _, query := range []string{"", "&only=/d/"} {
		g := apitest.NewRig(t, httpapi.Options{})
		resp := apitest.Dial(t, g.Listen(t)).Get("/v2/keys/?wait=true&recursive=true&stream=true&hidden=true" + query)
		keys := []string{"/d/_lock", "/d/_locks/a", "/d/k"}
		for _, key := range keys {
			g.Request("PUT", "/v2/keys"+key, "value=v")
		}
		events := bufio.NewReader(resp.Body)
		for i, key := range keys {
			if got, want := line(t, events), event("set", key, "v", 4+i); got != want {
				t.Fatalf("%q: got %s, want %s", query, got, want)
			}
		}
	}
}
