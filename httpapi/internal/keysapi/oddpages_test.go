package keysapi_test

import (
	"encoding/json"
	"net/url"
	"slices"
	"testing"

	"pando/client"
	"pando/httpapi"
	"pando/test/harness/apitest"
	"pando/test/harness/must"
)

func TestPagesListNamesThatAreNotUTF8Once(t *testing.T) {
	for _, want := range [][]string{{"M\xfcller", "Zoe"}, {"caf\xe8", "caf\xe9", "z"}, {"a", "b\xff", "c", "d", "\xff"}} {
		g := apitest.NewRig(t, httpapi.Options{})
		for _, name := range want {
			g.Request("PUT", "/v2/keys/p/"+url.PathEscape(name), "value=v")
		}
		var got []string
		for after := ""; len(got) <= len(want); {
			var page struct {
				Node struct {
					Nodes client.Nodes
					Next  string
				}
			}
			must.Succeed(t, json.Unmarshal(g.Request("GET", "/v2/keys/p?limit=1&encoding=base64"+after, "").Body.Bytes(), &page))
			for _, n := range page.Node.Nodes {
				n.Decode()
				got = append(got, n.Key[len("/p/"):])
			}
			if page.Node.Next == "" {
				break
			}
			after = "&after=" + url.QueryEscape(page.Node.Next)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages list %q, want %q", got, want)
		}
	}
}
