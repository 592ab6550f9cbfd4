package treecmd_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// numbered returns a file with the keys k0, k1 and so on.
func numbered(t *testing.T, keys int) string {
	all := map[string]int{}
	for i := range keys {
		all[fmt.Sprint("k", i)] = i
	}
	text, _ := json.Marshal(all)
	return clitest.Saved(t, string(text))
}

func TestImportRemovesMostKeysOnlyWithForce(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	full := numbered(t, 30)
	for _, api := range []string{"", "--v3 "} {
		clitest.Run(t, s, "import "+api+"--to /app "+full)
		state := func() string { return clitest.Run(t, s, "export "+api+"--format flat /") }
		before := state()
		for rest, want := range map[string]string{
			"--to / " + clitest.Saved(t, `{"action":"get","node":{"key":"/x","dir":true,"modifiedIndex":2}}`): "30 of 30 keys in /.",
			"--to /app " + clitest.Saved(t, "404: Not Found"):                                                 "30 of 30 keys in /app",
			"--to /app --atomic " + clitest.Saved(t, "{}"):                                                    "30 of 30 keys in /app",
			"--to /app " + numbered(t, 14):                                                                    "16 of 30 keys in /app",
		} {
			clitest.Says(t, 4, clitest.At(s.Endpoint, "import --prune "+api+rest), want, "--force")
		}
		clitest.Says(t, 4, clitest.At(s.Endpoint, "import --prune --dry-run --to /app "+api+numbered(t, 5)), "- /app/k29", "25 of 30")
		if after := state(); after != before {
			t.Errorf("the refused imports have left\n%s\nwant\n%s", after, before)
		}
		pruning := "import --prune --to /app " + api
		clitest.Says(t, 0, clitest.At(s.Endpoint, pruning+numbered(t, 15)), "15 removed") // half
		clitest.Says(t, 0, clitest.At(s.Endpoint, pruning+numbered(t, 5)), "10 removed")  // most, but few
		clitest.Says(t, 0, clitest.At(s.Endpoint, pruning+"--force "+clitest.Saved(t, `{"a":1}`)), "5 removed")
		clitest.Says(t, 0, clitest.At(s.Endpoint, pruning+clitest.Saved(t, `{"b":1}`)), "1 removed") // renamed
		clitest.Says(t, 4, clitest.At(s.Endpoint, pruning+clitest.Saved(t, `{}`)), "1 of 1")
	}
}

func TestKeysThatImportKeepsDoNotExcuseItsRemovals(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "import --to /app "+numbered(t, 3), "set /app/_lock me")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "import --prune --to /app "+clitest.Saved(t, "{}")), "3 of 3")
}

func TestShareRemovesMostKeysOnlyWithForce(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for keep, loser := range map[string]string{"v2": "--v3 ", "v3": ""} {
		sharing := "share --keep " + keep + " /" + keep
		clitest.Run(t, s, "import "+loser+"--to /"+keep+" "+numbered(t, 3))
		clitest.Says(t, 4, clitest.At(s.Endpoint, sharing), "3 of 3 keys in /"+keep)
		clitest.Run(t, s, "get "+loser+"/"+keep+"/k2", sharing+" --force")
		clitest.Says(t, 4, clitest.At(s.Endpoint, "get "+loser+"/"+keep+"/k2"), "Key not found")
	}
	clitest.Run(t, s, "import --to /both "+numbered(t, 3), "import --v3 --to /both "+numbered(t, 2), "share --keep v3 /both")
	if got := clitest.Run(t, s, "ls /both"); strings.Count(got, "\n") != 2 {
		t.Errorf("the share has\n%swant v3's two keys", got)
	}
}
