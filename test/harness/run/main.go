// Run is `go test` for the make targets: a package of which nothing ran says SKIP instead of ok, and what was skipped is listed
// at the end with the reasons. Each package is reported as soon as it ends, with its elapsed time and its CPU time.
//
//	go run ./test/harness/run -count=1 ./test/data/fault/...
//	go run ./test/harness/run -report FILE
//
// With PANDO_SKIPPED=FILE the list goes to the end of that file, for several runs to be reported at once.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"pando/test/harness/need"
)

// skippedEnv names the file that collects what several runs have skipped.
const skippedEnv = "PANDO_SKIPPED"

func main() {
	if len(os.Args) > 2 && os.Args[1] == timedFlag {
		os.Exit(timed(os.Args[2:]))
	}
	if len(os.Args) == 3 && os.Args[1] == "-report" {
		text, err := os.ReadFile(os.Args[2])
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		list(os.Stdout, strings.Split(strings.TrimSpace(string(text)), "\n"))
		return
	}
	code, skipped, err := test(os.Args[1:], os.Stdout)
	if err == nil {
		err = tell(skipped)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// tell lists what was skipped, or leaves that to the last of several runs.
func tell(skipped []string) error {
	file := os.Getenv(skippedEnv)
	if file == "" {
		list(os.Stdout, skipped)
		return nil
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	for _, s := range skipped {
		fmt.Fprintln(f, s)
	}
	return f.Close()
}

// list prints each reason once, with how often it held.
func list(to io.Writer, reasons []string) {
	count := map[string]int{}
	for _, r := range reasons {
		if r != "" {
			count[r]++
		}
	}
	if len(count) == 0 {
		return
	}
	fmt.Fprintln(to, "\nnot run:")
	for _, r := range slices.Sorted(maps.Keys(count)) {
		fmt.Fprintf(to, "  %3d  %s\n", count[r], r)
	}
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// test runs `go test` and returns its exit code and the reasons for what was skipped, one for each test or package.
func test(args []string, to io.Writer) (code int, skipped []string, err error) {
	self, err := os.Executable()
	if err != nil {
		return 1, nil, err
	}
	wrapper := `"` + self + `" ` + timedFlag
	cmd := exec.Command("go", append([]string{"test", "-json", "-exec", wrapper}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return 1, nil, err
	}
	if err := cmd.Start(); err != nil {
		return 1, nil, err
	}
	s := summary{to: to, packages: map[string]*pkg{}}
	for r := bufio.NewReader(out); err == nil; {
		var line []byte
		if line, err = r.ReadBytes('\n'); len(line) > 0 {
			s.take(line)
		}
	}
	err = cmd.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode(), s.skipped, nil
	}
	return 0, s.skipped, err
}

// summary turns events into a line for each package, and the output of what failed.
type summary struct {
	to       io.Writer
	packages map[string]*pkg
	skipped  []string
}

// pkg is what is known of a package whose tests run.
type pkg struct {
	ran, skipped int // tests, without those inside of others
	reasons      []string
	cpu          string
	output       []event // of what has not passed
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
			p.ran++
			if e.Action == "skip" {
				p.skipped++
			}
		}
	}
}

// end prints how a package has ended.
func (s *summary) end(e event, p *pkg) {
	s.skipped = append(s.skipped, p.reasons...)
	switch {
	case e.Action == "fail":
		printFailures(s.to, p.output)
	case p.ran > p.skipped:
		fmt.Fprintf(s.to, "ok    %s  %.1fs, CPU %s, passed: %d", e.Package, e.Elapsed, p.cpu, p.ran-p.skipped)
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
