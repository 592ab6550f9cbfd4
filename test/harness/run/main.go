// Run is `go test` for the make targets. Each package is reported as soon as it ends, with its elapsed
// time and its CPU time. A package of which nothing ran says SKIP instead of ok. A report at the end
// names the tests that failed and the reasons for skipping others, and counts the tests. Unless
// PANDO_TEST_SEED is set, all tests get one fresh seed. The report names the seed.
//
//	go run ./test/harness/run -count=1 ./test/data/fault/...
//
// With PANDO_TEST_REPORT=FILE the report is appended to that file instead, for test/harness/steps.sh.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"pando/test/harness/need"
)

// reportEnv names the file that collects the reports of several runs.
const reportEnv = "PANDO_TEST_REPORT"

// seedEnv is the variable that package seeds reads.
const seedEnv = "PANDO_TEST_SEED"

func main() {
	if len(os.Args) > 2 && os.Args[1] == timedFlag {
		os.Exit(timed(os.Args[2:]))
	}
	seed := cmp.Or(os.Getenv(seedEnv), fmt.Sprint(rand.Uint32()))
	s := &summary{to: os.Stdout, seed: seed, packages: map[string]*pkg{}}
	code, err := s.test(os.Args[1:])
	if err == nil {
		err = tell(s.report())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// tell prints a report, or appends it to the file of reports, which need not be durable.
func tell(report string) error {
	file := os.Getenv(reportEnv)
	if file == "" {
		_, err := fmt.Print("\n", report)
		return err
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(report)
	return errors.Join(err, f.Close())
}

// report names each failure, and each reason for skipping with the number of times that it held.
func (s *summary) report() string {
	var text strings.Builder
	count := map[string]int{}
	for _, r := range s.skipped {
		count[r]++
	}
	for _, r := range slices.Sorted(maps.Keys(count)) {
		fmt.Fprintf(&text, "not run: %3d  %s\n", count[r], r)
	}
	for _, name := range s.failed {
		fmt.Fprintln(&text, "FAILED:", name)
	}
	fmt.Fprintf(&text, "%d passed, %d failed, %d skipped, with %s=%s\n", s.passed, len(s.failed), len(s.skipped), seedEnv, s.seed)
	return text.String()
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// test runs `go test`, takes its events, and returns its exit code.
func (s *summary) test(args []string) (code int, err error) {
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	wrapper := `"` + self + `" ` + timedFlag
	cmd := exec.Command("go", append([]string{"test", "-json", "-exec", wrapper}, args...)...)
	cmd.Env = append(os.Environ(), seedEnv+"="+s.seed)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return 1, err
	}
	if err := cmd.Start(); err != nil {
		return 1, err
	}
	for r := bufio.NewReader(out); err == nil; {
		var line []byte
		if line, err = r.ReadBytes('\n'); len(line) > 0 {
			s.take(line)
		}
	}
	err = cmd.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// summary turns events into a line for each package, and the output of what failed.
type summary struct {
	to       io.Writer
	seed     string
	packages map[string]*pkg
	passed   int
	failed   []string // tests, and packages that failed outside any test
	skipped  []string // a reason for each skipped test, subtest or package
}

// pkg is what is known of a package whose tests run.
type pkg struct {
	passed, failed, skipped int // tests, without those inside of others
	reasons                 []string
	cpu                     string
	output                  []event // of what has not passed
}

func (s *summary) take(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil { // not from a test
		_, _ = s.to.Write(line)
		return
	}
	if e.Package == "" { // the compiler's
		fmt.Fprint(s.to, e.Output)
		return
	}
	p := s.packages[e.Package]
	if p == nil {
		p = &pkg{}
		s.packages[e.Package] = p
	}
	switch e.Action {
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") { // what `go test` leaves out, too
			p.output = append(p.output, e)
		}
		if _, cpu, found := strings.Cut(e.Output, cpuMark); found {
			p.cpu = strings.TrimSpace(cpu)
		}
		if _, reason, found := strings.Cut(e.Output, need.Mark); found {
			p.reasons = append(p.reasons, strings.TrimSpace(reason))
		}
	case "pass", "skip", "fail":
		if e.Test == "" {
			s.end(e, p)
			delete(s.packages, e.Package)
			return
		}
		if e.Action != "fail" {
			p.output = slices.DeleteFunc(p.output, func(o event) bool { return o.Test == e.Test })
		}
		if !strings.Contains(e.Test, "/") {
			s.count(e, p)
		}
	}
}

// count notes how a top-level test has ended.
func (s *summary) count(e event, p *pkg) {
	switch e.Action {
	case "pass":
		p.passed++
		s.passed++
	case "fail":
		p.failed++
		s.failed = append(s.failed, e.Package+" "+e.Test)
	case "skip":
		p.skipped++
	}
}

// end prints how a package has ended.
func (s *summary) end(e event, p *pkg) {
	s.skipped = append(s.skipped, p.reasons...)
	switch {
	case e.Action == "fail":
		printFailures(s.to, p.output)
		if p.failed == 0 {
			s.failed = append(s.failed, e.Package)
		}
	case p.passed > 0:
		fmt.Fprintf(s.to, "ok    %s  %.1fs, CPU %s, passed: %d", e.Package, e.Elapsed, p.cpu, p.passed)
		if p.skipped > 0 {
			fmt.Fprintf(s.to, ", skipped: %d", p.skipped)
		}
		fmt.Fprintln(s.to)
	case len(p.reasons) > 0:
		fmt.Fprintf(s.to, "SKIP  %s  %s\n", e.Package, p.reasons[0])
	}
}

// reminderLines is how many lines of a long failure are repeated at its end.
const reminderLines = 8

// printFailures prints what failed tests wrote. The logs of a test's servers come after the reason
// for its failure, so the lines before those logs are repeated beside the verdict.
func printFailures(to io.Writer, output []event) {
	written := map[string][]string{}
	for _, o := range output {
		lines := written[o.Test]
		if strings.HasPrefix(o.Output, "--- FAIL") && len(lines) > 2*reminderLines {
			fmt.Fprintf(to, "    %s said:\n%s", o.Test, strings.Join(reminder(lines), ""))
		}
		fmt.Fprint(to, o.Output)
		written[o.Test] = append(lines, o.Output)
	}
}

// message matches the first line of what one call of t.Log or t.Fatal prints.
var message = regexp.MustCompile(`^ {4}\S+\.go:\d+: `)

// reminder returns the first lines of the last messages before a server's log.
func reminder(lines []string) []string {
	var messages []string
	for _, line := range lines {
		if strings.HasSuffix(line, " wrote:\n") && len(messages) > 0 {
			break
		}
		if message.MatchString(line) {
			messages = append(messages, line)
		}
	}
	if messages == nil { // a panic, or a report of the race detector
		return lines[:reminderLines]
	}
	return messages[max(0, len(messages)-reminderLines):]
}
