//go:build long

package treecmd_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// TestV2FilesTakeBoundedMemory: no garbage collection finds half of the data alive.
func TestV2FilesTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 2000, 16 << 10
	s := server.Start(t, server.Options{})
	pando := func(in, line string) string {
		cmd := exec.Command(server.Build(t), strings.Fields("--timeout 1m --total-timeout 5m --endpoints "+s.Endpoint+" "+line)...)
		var said strings.Builder
		cmd.Stdin, cmd.Stderr = strings.NewReader(in), &said
		cmd.Env = append(os.Environ(), "GOGC=100", "GODEBUG=gctrace=1,gcstoptheworld=1")
		out, err := cmd.Output()
		alive := regexp.MustCompile(`->(\d+) MB`).FindAllStringSubmatch(said.String(), -1)
		if err != nil || alive == nil {
			t.Fatalf("%s: %v\n%s", line, err, &said)
		}
		for _, found := range alive {
			if mib, _ := strconv.Atoi(found[1]); mib<<20 > keys*valueBytes/2 {
				t.Fatalf("%s holds %d MiB", line, mib)
			}
		}
		return string(out)
	}
	var lines strings.Builder
	for i := range keys {
		fmt.Fprintf(&lines, `{"key":"/d/%d/%d","value":%q}`+"\n", i%3, i, strings.Repeat("v", valueBytes))
	}
	if got := pando(lines.String(), "import --prune"); !strings.Contains(got, fmt.Sprint(keys, " created")) {
		t.Fatal(got)
	}
	for _, format := range []string{"json", "flat", "yaml"} {
		pando(pando("", "export /d --format "+format), "diff /d -")
	}
}
