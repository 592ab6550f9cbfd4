package bench

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// treeClient runs the commands of one binary at a server of the same binary.
type treeClient struct {
	b      *testing.B
	binary string
	s      *server.Server
}

func withTreeClients(b *testing.B, run func(*testing.B, func() treeClient)) {
	for _, program := range []struct {
		name   string
		binary func(testing.TB) string
	}{{"now", server.Build}, {"last-release", server.LastRelease}} {
		b.Run(program.name, func(b *testing.B) {
			binary := program.binary(b)
			run(b, func() treeClient { return treeClient{b, binary, server.Start(b, server.Options{Binary: binary})} })
		})
	}
}

// run returns the CPU time of a command in milliseconds, and its output.
func (c treeClient) run(input, line string) (float64, string) {
	cmd := exec.Command(c.binary, append([]string{"--endpoints", c.s.Endpoint, "--timeout", "1m"}, strings.Fields(line)...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.Output()
	if err != nil {
		c.b.Fatalf("%s: %v", line, err)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds() * 1000, string(out)
}

// BenchmarkTreeSyncs counts the syncs of the log for commands that change 4,000 v2 keys or directories.
//
//	go test -run '^$' -bench 'TreeSyncs|DeepKey' -benchtime 1x ./test/bench
func BenchmarkTreeSyncs(b *testing.B) {
	file := func(prefix, value string) string {
		var text strings.Builder
		for i := range 4000 {
			fmt.Fprintf(&text, "%s%d: %s\n", prefix, i, value)
		}
		return text.String()
	}
	keys := file("k", "1")
	withTreeClients(b, func(b *testing.B, start func() treeClient) {
		for b.Loop() {
			c := start()
			count := func(unit, input, line string) {
				const syncs = "etcd_disk_wal_fsync_duration_seconds_count"
				before := server.Metric(b, c.s.Endpoint, syncs)
				c.run(input, line)
				b.ReportMetric(server.Metric(b, c.s.Endpoint, syncs)-before, unit)
			}
			count("syncs-import", keys, "import --to /a")
			count("syncs-cp", "", "cp -r /a /b")
			count("syncs-mv", "", "mv -r /b /c")
			c.run(file("more", "1"), "import --to /a") // half of the keys may go without --force
			count("syncs-import-prune", keys, "import --prune --to /a")
			c.run(file("d", "{}"), "import --to /empty")
			count("syncs-prune", "", "prune /empty")
		}
	})
}

// BenchmarkDeepKey reports the client's CPU time for one key at 3,900 levels, and how many times that
// of 390 levels it is. The listing grows 100 times.
func BenchmarkDeepKey(b *testing.B) {
	withTreeClients(b, func(b *testing.B, start func() treeClient) {
		for b.Loop() {
			shallow, deep := deepKeyTimes(start(), 390), deepKeyTimes(start(), 3900)
			for name, ms := range deep {
				b.ReportMetric(ms, "ms-"+name)
				b.ReportMetric(ms/shallow[name], "times-"+name)
			}
		}
	})
}

func deepKeyTimes(c treeClient, levels int) map[string]float64 {
	nested := strings.Repeat(`{"a":`, levels) + "1" + strings.Repeat("}", levels)
	ms := map[string]float64{}
	ms["import"], _ = c.run(nested, "import")
	ms["diff"], _ = c.run(nested, "diff / -")
	_, export := c.run("", "export /")
	c.run("", "rm -r /a")
	ms["import-export"], _ = c.run(export, "import --prune")
	ms["diff-export"], _ = c.run(export, "diff / -")
	return ms
}
