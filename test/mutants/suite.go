package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// suite is some of the tests that CI runs.
type suite struct {
	folder string
	tests  string // a pattern for `go test -run`; "" for all
}

// suiteNamed reads "simulation", "FOLDER" or "FOLDER TEST".
func suiteNamed(name string) suite {
	if name == "simulation" {
		name = "raft TestSimulation"
	}
	folder, test, _ := strings.Cut(name, " ")
	return suite{folder, exactly(test)}
}

// exactly returns the pattern for one test or subtest.
func exactly(test string) string {
	if test == "" {
		return ""
	}
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

// asInCI are the seeds of CI. Without a binary, the tests build the server with the overlay.
var asInCI = []string{
	"PANDO_TEST_SEED=1", "PANDO_SIMULATION_SEED=1", "PANDO_SIMULATION_SEEDS=1066", "PANDO_TEST_BINARY=",
}

// failures matches the names of tests that have failed, and of subtests below their parents.
var failures = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// firstFailure runs the suite up to its first failure, and returns the name of that test and the
// output. The name is "" if all tests pass. goflags also reach the builds that the tests start.
func (s suite) firstFailure(goflags string) (test, output string, err error) {
	cmd := exec.Command("go", "test", "-tags=long", "-count=1", "-vet=off", "-failfast", "-timeout=30m",
		"-run="+s.tests, "./"+s.folder)
	cmd.Env = append(append(os.Environ(), asInCI...), "GOFLAGS="+goflags)
	out, err := cmd.CombinedOutput()
	for _, match := range failures.FindAllSubmatch(out, -1) {
		name := string(match[1])
		if test == "" || strings.HasPrefix(name, test+"/") {
			test = name
		}
	}
	if err != nil && test == "" {
		return "", "", fmt.Errorf("the suite names no failed test: %w\n%s", err, out)
	}
	return test, string(out), nil
}
