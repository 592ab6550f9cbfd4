package txn

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// inBothAPIs runs a test in the shared directory /s, so that v2 shows what either API has written.
func inBothAPIs(t *testing.T, binary string, test func(c caller, pando func(input, pattern, command string))) {
	for api, flags := range map[string][]string{"v2": nil, "v3": {"--v3"}} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			limits := []string{"--max-txn-ops=8", "--max-body-bytes=20000", "--max-request-bytes=20000"}
			c := connect(t, server.Start(t, server.Options{Binary: binary, Args: limits}).Endpoint)
			must.Succeed(t, c.Share(t.Context(), "/s", ""))
			test(c, func(input, pattern, command string) {
				t.Helper()
				c.pando(input, pattern, append(strings.Fields(command), flags...)...)
			})
		})
	}
}

// nine is more keys than a transaction may have there.
const nine = `{"1":"","2":"","3":"","4":"","5":"","6":"","7":"","8":"","9":""}`

func TestAtomicTools(t *testing.T) {
	need.Long(t)
	t.Parallel()
	inBothAPIs(t, "", func(c caller, pando func(input, pattern, command string)) {
		v3, revision := content.Connect(c.t, c.Endpoints()[0]), int64(1)
		inOneStep := func(want string) {
			c.t.Helper()
			c.has("/s", want)
			r, err := v3.Get(c.t.Context(), "x")
			if must.Succeed(c.t, err); r.Header.Revision != revision+1 {
				c.t.Fatalf("it took %d revisions", r.Header.Revision-revision)
			}
			revision++
		}
		const first, importing = "/s/d/a:1 /s/d/b/c:2 /s/d/same:3", "import --atomic --prune --force --to /s/d"
		pando(`{"a":"1","b":{"c":"2"},"same":"3"}`, "3 created", importing)
		inOneStep(first)
		backup := filepath.Join(c.t.TempDir(), "backup")
		c.pando("", "", "backup", backup)
		pando(nine, "nothing was changed.*too large.*max-txn-ops.*exit", importing)
		pando(`{"a":{"x":"4"},"b":"5","same":"3"}`, "created", importing)
		inOneStep("/s/d/a/x:4 /s/d/b:5 /s/d/same:3")
		pando("", "105.*/s/d/same.*exit", "mv --atomic /s/d/b /s/d/same")
		pando("", "", "mv --atomic -r /s/d /s/e")
		inOneStep("/s/e/a/x:4 /s/e/b:5 /s/e/same:3")
		pando("", "3 created, 0 changed, 3 removed", "undo --atomic --yes /s --from "+backup)
		inOneStep(first)
		pando(nine, "9 created", "import --to /s/d")
		pando("", "too large.*exit", "undo --atomic --yes /s --from "+backup)
		pando("", "too large.*exit", "mv --atomic -r /s/d /s/e")
		pando(strings.Replace(nine, `""`, `"new"`, 1), "0 created, 1 changed", "import --atomic --to /s/d")
	})
}

func TestRefusedSwapKeepsTheOldKeys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	inBothAPIs(t, "", swapKeysAndDirectories)
}

func swapKeysAndDirectories(c caller, pando func(input, pattern, command string)) {
	const importing = "import --prune --force --to /s"
	large := strings.Repeat("x", 30000)
	other := connect(c.t, server.Start(c.t, server.Options{}).Endpoint)
	must.Succeed(c.t, other.Share(c.t.Context(), "/s", ""))
	for _, swap := range []struct{ old, refused string }{
		{`{"a":"old"}`, `{"a":{"small":"","x":"` + large + `"}}`},
		{`{"a":{"b":{"c":"old"}},"a.b":""}`, `{"a":"` + large + `"}`},
		{`{"a":"old"}`, `{"a/b/c":"` + large + `"}`},
		{`{"a":` + nine + `}`, `{"a":"` + large + `"}`},
		{`{"a":"old"}`, `{"a":{"x":"` + large + `"}}`},
	} {
		pando(swap.old, "created", importing)
		pando(swap.old, "0 created, 0 changed, 0 removed", importing)
		before, backup := c.files("/s"), filepath.Join(c.t.TempDir(), "backup")
		other.pando(swap.refused, "", "import", "--to", "/s")
		other.pando("", "", "backup", backup)
		other.pando("", "", "rm", "-r", "/s/a")
		pando(swap.refused, "large.*exit", importing)
		pando("", "large.*exit", "undo --yes /s --from "+backup)
		if after := c.files("/s"); !maps.Equal(before, after) {
			c.t.Fatalf("%v has become %v", before, after)
		}
	}
}

func TestAtomicImportKeepsHiddenKeys(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	c.do(put("/d/sub/k", "1"), put("/d/sub/_lock", "me"))
	c.pando(`{"sub":"2"}`, "spares /d/sub/_lock.*exit", "import", "--atomic", "--prune", "--to", "/d")
	c.pando(`{"sub":"2"}`, "needs --prune.*exit", "import", "--atomic", "--to", "/d")
	c.has("/d", "/d/sub/k:1")
	c.pando(`{"other":"2"}`, "1 created, 0 changed, 1 removed", "import", "--atomic", "--prune", "--to", "/d")
	c.do(client.Op{Method: "GET", Key: "/d/sub/_lock", PrevValue: "me"})
}
