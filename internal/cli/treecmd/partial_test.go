package treecmd_test

import (
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestAPartialAnswerRemovesNothing(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	keys := clitest.Saved(t, `{"app":{"a":1,"b":2,"sub":{"c":3}}}`)
	clitest.Run(t, s, "import "+keys, "import --v3 "+keys, "import --to /copy "+keys)
	state := func() string { return clitest.Run(t, s, "export /") + clitest.Run(t, s, "export --v3 /") }
	before := state()
	ranged := func(request string) string {
		_, text := server.Post(t, s.Endpoint+"/v3/kv/range", request)
		return text
	}
	refused := func(flags, text, why string) {
		t.Helper()
		if _, said, err := clitest.Try(t, s.Endpoint, "import --prune "+flags+clitest.Saved(t, text)); err == nil || !strings.Contains(said, why) {
			t.Errorf("%s%s: %v; want %q", flags, text, err, why)
		}
	}
	for query, why := range map[string]string{
		"?recursive=true&values=false": "no key has a value",
		"/a?values=false":              "no key has a value",
		"?recursive=true&limit=1":      "only the first keys",
		"?recursive=true&depth=1":      `what is in "/app/sub"`,
		"?recursive=true&find=c":       "a search",
		"?recursive=true&find=none":    "a search",
		"":                             "would empty /app/sub",
		"?recursive=true&after=a":      "a later page",
		"?recursive=true&find=a":       "a search",
		"/none":                        "an error of the server",
	} {
		text := server.Get(t, s.Endpoint+"/v2/keys/app"+query)
		refused("", text, why)
		refused("--v3 ", text, why)
		refused("--to /copy/app ", text, strings.Replace(why, "empty /app", "empty /copy/app", 1))
	}
	for option, why := range map[string]string{
		`"limit":1`: "only the first keys", `"keys_only":true`: "no key has a value", `"count_only":true`: "only the number",
		`"revision":99`: "an error of the server",
	} {
		request := `{"key":"AA==","range_end":"AA==",` + option + "}"
		refused("--v3 ", ranged(request), why)
	}
	justA := `{"key":"L2FwcC9h"}`
	refused("--v3 ", ranged(justA), "only a part of /app")
	refused("--v3 ", clitest.Run(t, s, "ls --v3 -o json /app"), "not an export")
	refused("--v3 ", `{"kvs":[`+v3Key+`],"count":3}`, "only 1 of the 3")
	for text, why := range map[string]string{
		"[" + v3Key + "]": "base64", v3Key: "base64", v3Key + "\n" + v3Key: "base64",
		`[{"key":"/app/a","modifiedIndex":4}]`:                 "no key has a value",
		`{"action":"update","node":{"key":"/app","dir":true}}`: "does not list",
		`{"message":"Insufficient credentials"}`:               "an error of the server",
		"action: get\nnode: {key: /app/a}":                     "no key has a value",
	} {
		refused("", text, why)
		refused("--v3 ", text, why)
	}
	if after := state(); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}

	empty := clitest.Saved(t, clitest.Run(t, s, "rm /app/sub/c", "export /app"))
	clitest.Run(t, s, "set /app/sub/new 1")
	clitest.Says(t, 0, clitest.At(s.Endpoint, "import --prune "+empty), "1 removed")
}

// v3Key is /a with the value 1.
const v3Key = `{"key":"L2E=","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="}`

func TestTheFieldsSayWhatAFileIs(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for _, text := range []string{
		`{"kvs":[` + v3Key + `]}`,
		`{"kvs":[` + v3Key + `,],"header":{"member_id":1,"revision":2}} // saved`,
		`{"header":{"cluster_id":1,"revision":2},"prefix":"Lw==","kvs":[` + v3Key + `],"count":1.0}`,
		"// text\n" + `{"action":"get","api":"v3","node":{"key":"/","dir":true,"nodes":[{"key":"/a","value":"1"},]}}`,
		`{"node":{"nodes":[{"value":"1","key":"/a"}],"dir":true,"key":"/"},"api":"v3"}`,
		`[{"key":"/a","mod_revision":2,"value":"1"}]`,
	} {
		if got := clitest.Run(t, s, "import --v3 --dry-run "+clitest.Saved(t, text)); got != "+ /a\t1\n" {
			t.Errorf("%s: %q", text, got)
		}
	}
	clitest.Says(t, 0, clitest.At(s.Endpoint, "import --v3 --dry-run "+clitest.Saved(t, `{"api":"v3","code":3,"message":"hi"}`)), "+ /api\tv3")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "import --v3 "+clitest.Saved(t, "# pando export --v3 of \"/\"\na:\n\tb: 1")), "a tab")
	outside := `{"node":{"nodes":[{"key":"/a","value":"1"}],"key":"/b"},"api":"v3"}`
	clitest.Says(t, 4, clitest.At(s.Endpoint, "import --v3 "+clitest.Saved(t, outside)), "/a is not in /b")
}
