package treecmd_test

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestTheLargestValueCanBeCopied(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for limit, size := range map[string]int{"10M": 10 << 20, "64K": 64 << 10} {
		s := server.Start(t, server.Options{Args: []string{"--max-body-bytes", fmt.Sprint(size)}})
		value := strings.Repeat("%&+\xff", size/4)
		server.Send(t, http.MethodPut, s.Endpoint+"/v2/raw/a/k?noValueOnSuccess=true", value)
		file := clitest.Saved(t, clitest.Run(t, s, "export /a"))
		overwritten := server.Put(t, s.Endpoint, "/a/k", "small").Node.ModifiedIndex
		clitest.Run(t, s, fmt.Sprint("undo --yes /a --before ", overwritten), "import --to /b "+file,
			"mirror --once "+s.Endpoint+"/a "+s.Endpoint+"/c", "cp -r /a /d")
		for _, dir := range []string{"a", "b", "c", "d"} {
			if got := server.Get(t, s.Endpoint+"/v2/raw/"+dir+"/k"); got != value {
				t.Errorf("limit %s: /%s/k has %d bytes, want the original's %d", limit, dir, len(got), size)
			}
		}
	}
}

func TestADeepFileIsRefusedInLittleMemory(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	for name, nested := range map[string]func(levels int) string{
		"JSON":         func(n int) string { return strings.Repeat(`{"a":`, n) + "1" + strings.Repeat("}", n) },
		"YAML":         func(n int) string { return "a: " + strings.Repeat("{a: ", n-1) + "1" + strings.Repeat("}", n-1) },
		"TOML":         func(n int) string { return "a = " + strings.Repeat("{a = ", n-1) + "1" + strings.Repeat("}", n-1) },
		"TOML's dots":  func(n int) string { return "# dots\n[b]\n" + strings.Repeat("a.", n) + "a = 1" },
		"TOML's table": func(n int) string { return "b = 1\n[" + strings.Repeat("a.", n) + "a]" },
		"TOML's lists": func(n int) string { return "a = " + strings.Repeat("[", n) },
		"v3's YAML": func(n int) string {
			return "# pando export --v3 of \"/\"\n" + strings.Repeat("{a: ", n) + "1" + strings.Repeat("}", n)
		},
		"slashes": func(n int) string { return `{"` + strings.Repeat("/a", n) + `":1}` },
	} {
		for _, levels := range []int{4001, 1_000_000} {
			file := clitest.Saved(t, nested(levels))
			for _, line := range []string{"import --dry-run ", "import --v3 ", "diff / "} {
				capped := append([]string{"-c", `ulimit -d 300000; exec "$0" "$@"`, server.Build(t)}, clitest.At(s.Endpoint, line+file)...)
				said, err := exec.Command("sh", capped...).CombinedOutput()
				if err == nil || !strings.Contains(string(said), "at most 4000 levels") {
					t.Errorf("%s, %d levels, %s: %v: %.200s; want a refusal with the limit", name, levels, line, err, said)
				}
			}
		}
	}
	deepest := clitest.Saved(t, `[{"key":"`+strings.Repeat("/a", 4000)+`","value":"1","level":4000}]`)
	clitest.Says(t, 4, clitest.At(s.Endpoint, "import --dry-run --to /b "+deepest), "at most 4000 levels")
	clitest.Run(t, s, "import "+deepest)
	clitest.Run(t, s, "diff / "+clitest.Saved(t, clitest.Run(t, s, "export /")))
}

// TestChangesOfATreeShareSyncs has a directory for each key, so it needs both to overlap.
func TestChangesOfATreeShareSyncs(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const keys = 1000
	s := server.Start(t, server.Options{})
	tree := func(content string) string {
		var text strings.Builder
		for i := range keys {
			fmt.Fprintf(&text, "d%d: %s\n", i, content)
		}
		return clitest.Saved(t, text.String())
	}
	clitest.Run(t, s, "import --to /a "+tree("{k: 1}"), "import --to /empty "+tree("{sub: {}}"))
	syncs := func() float64 { return server.Metric(t, s.Endpoint, "etcd_disk_wal_fsync_duration_seconds_count") }
	for _, line := range []string{
		"cp -r /a /b", "mv -r /b /c", "prune /empty", "import --prune --force --to /c " + clitest.Saved(t, "{}"),
	} {
		before := syncs()
		clitest.Run(t, s, line)
		if took := syncs() - before; took >= keys {
			t.Errorf("%s took %.0f syncs, want fewer than one for each of the %d keys", line, took, keys)
		}
	}
	if left := clitest.Run(t, s, "ls -r /c") + clitest.Run(t, s, "ls -r /empty"); left != "" {
		t.Errorf("want nothing left, but there is\n%.200s", left)
	}
}
