package treecmd_test

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestARefusedWriteCostsNoKey: above the quota keys can be removed, and none can be created.
func TestARefusedWriteCostsNoKey(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, api := range []string{"", "--v3 "} {
		s := server.Start(t, server.Options{Args: []string{"--quota-v2-bytes", "2M"}})
		put := func(key string, kib int) {
			if a := server.Do(t, s.Endpoint, "PUT", "/v2/keys"+key, "value", strings.Repeat("v", kib<<10)); !a.OK() {
				t.Fatal(a)
			}
		}
		server.Do(t, s.Endpoint, "PUT", "/v2/shares/big")
		put("/big/app/old", 1)
		before := map[string]uint64{"": server.Do(t, s.Endpoint, "GET", "/v2/keys/big/app/old").Node.ModifiedIndex + 1, "--v3 ": 3}[api]
		clitest.Run(t, s, "mv /big/app/old /big/app/new")
		put("/big/fill", 1700)
		put("/small/fill", 200)
		state := clitest.Run(t, s, "ls -r /big")
		for command, want := range map[string]string{
			"import " + api + "--prune --to /big/app " + clitest.Saved(t, `{"z":"`+strings.Repeat("v", 2000)+`"}`): "exceeded",
			fmt.Sprint("undo ", api, "/big/app --yes --before ", before):                                           "exceeded",
			"mv -r /big /moved": "/moved has a part of the copy",
		} {
			out, said, err := clitest.Try(t, s.Endpoint, command)
			if now := clitest.Run(t, s, "ls -r /big"); err == nil || !strings.Contains(out+said, want) || now != state {
				t.Errorf("%s: %v\n%s%s\nleaves\n%s", command, err, out, said, now)
			}
		}
	}
}

// TestKeysInTheWayGoFirst: a share has no key below another one.
func TestKeysInTheWayGoFirst(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Do(t, s.Endpoint, "PUT", "/v2/shares/s")
	importing := "import --v3 --prune --force --to /s "
	clitest.Run(t, s, importing+clitest.Saved(t, `{"a":1,"a-":2,"b":{"c":3}}`))
	before := clitest.Run(t, s, "get -r --v3 /s")
	if out := clitest.Run(t, s, importing+clitest.Saved(t, `{"a":{"c":4},"b":5}`)); !strings.Contains(out, "2 created, 0 changed, 3 removed") {
		t.Error(out)
	}
	clitest.Run(t, s, "undo --v3 /s --yes --before 3")
	if now := clitest.Run(t, s, "get -r --v3 /s"); now != before {
		t.Errorf("%s, want %s", now, before)
	}
	clitest.Run(t, s, "import --prune --force "+clitest.Saved(t, `[{"key":"/s/a/c","value":"4"},{"key":"/s/z","value":"5"}]`), "get /s/a/c")
}
