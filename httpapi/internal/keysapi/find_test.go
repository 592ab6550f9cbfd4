package keysapi_test

import (
	"net/url"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestSearchesAndExcerpts(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	g.Request("PUT", "/v2/keys/Q%3C/long", "value="+url.QueryEscape("İİİİİİİİ Needle ééé"))
	const below, z = "recursive=true&values=false&", `{"key":"/d/y/z",?}`
	for target, want := range map[string]string{
		"/?" + below + "find=Y/Z":                 `[` + z + `]`,
		"/?" + below + "find=d/y":                 `[{"key":"/d/y","dir":true,"count":1,?},` + z + `]`,
		"/?" + below + "find=y/":                  `[` + z + `]`,
		"/?" + below + "find=q%3C/l":              `[{"key":"/Q\u003c/long",?}]`,
		"/?" + below + "find=3c/l":                `[]`,
		"/d/y?" + below + "find=/d":               `[` + z + `]`,
		"/d/y/?" + below + "find=d/y/z":           `[` + z + `]`,
		"/d/y?" + below + "find=d":                `[]`,
		"/?" + below + "findValue=Z":              `[` + z + `],"partial":true`,
		"/?" + below + "findValue=z&find=x":       `[]`,
		"/?" + below + "findValue=h":              `[]`,
		"/?findValue=z":                           `[]`,
		"/d?" + below + "countKeys=true":          `[],"keys":2,"partial":true`,
		"/d?" + below + "countKeys=true&hidden=1": `[],"keys":3,`,
		"/d?countKeys=true":                       `[],"keys":1,`,
		"/d?excerpt=9&limit=1":                    `[{"key":"/d/x","size":1,"excerpt":"x",?}]`,
		"/raw?excerpt=9":                          `{"key":"/raw","size":2,?}`,
		"/Q%3C?excerpt=5":                         `"size":30,"excerpt":"İİ",?}`,
		"/Q%3C?excerpt=11&findValue=needle":       `"size":30,"excerpt":"İ Needle ","offset":14,?}`,
	} {
		w := g.Request("GET", "/v2/keys"+target, "")
		if got := withoutIndexes(w.Body.String()); w.Code != 200 || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s\nwant %s", target, w.Code, got, want)
		}
	}
	for _, query := range []string{"findValue=", "countKeys=x", "excerpt=0"} {
		if w := g.Request("GET", "/v2/keys/?"+query, ""); w.Code != 400 {
			t.Errorf("%s: %d", query, w.Code)
		}
	}
}
