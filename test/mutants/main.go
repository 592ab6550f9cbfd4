// Mutants tests the tests. It plants bugs in the product, one at a time, and fails if one is missed.
//
//	go run ./test/mutants [-v] [PATTERN]
//
// Each file in testdata is one bug, and names the suite that has to catch it:
//
//	One or two sentences that describe the bug.
//	file: the source file, from the module's root
//	suite: the tests that catch it
//	-- replace --
//	a text that occurs once in the file
//	-- with --
//	the faulty text
//
// A suite is a folder, a folder and one of its tests, or "simulation". It runs with the seeds of CI.
// A bug counts as caught only if a test fails with it and passes without it. The bug is planted
// through `go build -overlay`, so no file of the checkout changes. The tests share one cached build
// of the server, so run no others in the same checkout meanwhile.
//
// `make test-short` only checks that each bug can still be planted in the current source.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

var verbose = flag.Bool("v", false, "print how each suite fails")

func main() {
	flag.Parse()
	if err := run(flag.Arg(0)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run tries the mutants whose names match a pattern. The working directory is the module's root.
func run(pattern string) error {
	chosen, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	t, err := newTrial()
	if err != nil {
		return err
	}
	mutants, err := readMutants(t.root)
	if err != nil {
		return err
	}
	tried, caught := 0, 0
	for _, m := range mutants {
		if !chosen.MatchString(m.name) {
			continue
		}
		tried++
		began := time.Now()
		test, err := t.try(m)
		if err != nil {
			fmt.Printf("FAIL    %s: %v\n", m.name, err)
			continue
		}
		caught++
		fmt.Printf("caught  %s: by %s in %s, %v\n", m.name, test, m.suite.folder, time.Since(began).Round(time.Second))
	}
	if caught < tried || tried == 0 {
		return fmt.Errorf("only %d of %d planted bugs were caught", caught, tried)
	}
	fmt.Printf("all %d planted bugs were caught\n", tried)
	return nil
}

// trial is one run over the mutants.
type trial struct {
	root    string
	goflags string
	passes  map[suite]bool // tests that were seen to pass without a bug
}

func newTrial() (*trial, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	goflags, err := exec.Command("go", "env", "GOFLAGS").Output()
	return &trial{root: root, goflags: strings.TrimSpace(string(goflags)), passes: map[suite]bool{}}, err
}

// try returns the test that catches a mutant.
func (t *trial) try(m mutant) (test string, err error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	overlay, err := m.plant(t.root, dir)
	if err != nil {
		return "", err
	}
	out, err := exec.Command("go", "build", "-overlay="+overlay, "./"+filepath.Dir(m.file)).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("it does not compile:\n%s", out)
	}
	test, output, err := m.suite.firstFailure(t.goflags + " -overlay=" + overlay)
	if err != nil {
		return "", err
	}
	if test == "" {
		return "", errors.New("missed by " + m.suite.folder)
	}
	if *verbose {
		fmt.Print(output)
	}
	return test, t.checkPasses(suite{m.suite.folder, exactly(test)})
}

// checkPasses makes sure that a test does not fail for another reason than the bug.
func (t *trial) checkPasses(s suite) error {
	if t.passes[s] {
		return nil
	}
	test, output, err := s.firstFailure(t.goflags)
	if test != "" {
		return fmt.Errorf("%s also fails without the bug:\n%s", test, output)
	}
	t.passes[s] = err == nil
	return err
}
