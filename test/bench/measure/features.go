package measure

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"pando/test/bench/record"
)

// features are the measures that run a Go benchmark.
func features() (all []measure) {
	for _, benchmark := range record.Benchmarks {
		all = append(all, measure{benchmark.Measure, func(b *Bench, ctx context.Context, name string) {
			b.pandoAlone().round(ctx, name, 0, 0, func(t *turn) figures { return t.goBenchmark(benchmark) })
		}})
	}
	return all
}

func (t *turn) goBenchmark(b record.Benchmark) figures {
	if t.bench.Form.Once {
		b.Times = 1
	}
	binary, err := filepath.Abs(t.subject.path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.ctx, fillPatience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", append(b.Args(), "-v")...) // -v gives the reason of a skip
	cmd.Env = append(os.Environ(), "PANDO_TEST_BINARY="+binary, "TMPDIR="+t.bench.Dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that the test's process ends with `go`
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	values := benchmarkValues(string(out))
	if err != nil || len(values) == 0 {
		os.Stderr.Write(out)
		t.Fatalf("Benchmark%s in %s failed or was skipped", b.Name, b.Package)
	}
	return figures{values: values}
}

// resultLine has the sub-benchmark and the pairs of value and unit.
var resultLine = regexp.MustCompile(`(?m)^Benchmark\w+/?(\S*?)(?:-\d+)?[ \t]+\d+\t(.*)$`)

func benchmarkValues(output string) map[string]float64 {
	values := map[string]float64{}
	for _, line := range resultLine.FindAllStringSubmatch(output, -1) {
		for pair := range strings.SplitSeq(line[2], "\t") {
			number, unit, _ := strings.Cut(strings.TrimSpace(pair), " ")
			if v, err := strconv.ParseFloat(number, 64); err == nil {
				values[strings.TrimSpace(line[1]+" "+unit)] = v
			}
		}
	}
	return values
}
