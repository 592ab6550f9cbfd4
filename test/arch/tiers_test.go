package arch

import (
	"go/ast"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// TestEveryTestIsReached: the Makefile runs the tests without a build tag and those with the tag
// long, so a test that needs any other tag would never run.
func TestEveryTestIsReached(t *testing.T) {
	for _, s := range sources(t) {
		for _, group := range s.ast.Comments {
			tag, ok := strings.CutPrefix(group.List[0].Text, "//go:build ")
			if s.test && ok && tag != "long" && tag != "!portable" {
				t.Errorf("%s has the build constraint %q", s.name, tag)
			}
		}
	}
}

// testFunc is a top-level test.
type testFunc struct {
	*ast.FuncDecl
	file *source
}

// testsIn returns the test of a folder that has the given name, or all its tests if the name is empty.
func testsIn(t *testing.T, folder, name string) (found []testFunc) {
	for _, s := range sources(t) {
		if !s.test || s.dir != folder {
			continue
		}
		for _, d := range s.ast.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && strings.HasPrefix(f.Name.Name, "Test") && (name == "" || name == f.Name.Name) {
				found = append(found, testFunc{f, s})
			}
		}
	}
	return found
}

func (f testFunc) isLong() bool {
	comments := f.file.ast.Comments
	tagged := len(comments) > 0 && comments[0].List[0].Text == "//go:build long"
	return tagged || calls(f.Body, "need", "Long")
}

// runsInCI reports whether a step of CI runs the test. `make test-ci-short` takes the short tests
// that the race detector and the suites omit.
func (f testFunc) runsInCI(suites []string) bool {
	if calls(f.Body, "need", "Full", "Etcd238", "Etcd35", "OldEtcd") {
		return false
	}
	raced := !strings.HasPrefix(f.file.dir, "test/") && !calls(f.Body, "need", "NoRaceDetector")
	return !f.isLong() || raced || slices.Contains(suites, "./"+f.file.dir)
}

func readText(t *testing.T, name string) string {
	return string(must.Read(t, filepath.Join(root, name)))
}

// checkCIRuns fails unless CI runs the tests that a file names.
func checkCIRuns(t *testing.T, file, folder, name string) {
	t.Helper()
	suites := regexp.MustCompile(`(?m)^\./\S+`).FindAllString(readText(t, ".ci/suites"), -1)
	tests := testsIn(t, folder, name)
	if len(tests) == 0 {
		t.Errorf("%s: %s has no test %s", file, folder, name)
	}
	for _, f := range tests {
		if !f.runsInCI(suites) {
			t.Errorf("%s relies on %s in %s, which CI does not run: see .ci/suites", file, f.Name, folder)
		}
	}
}

func TestCIRunsTheTestsOfTheGuarantees(t *testing.T) {
	const page = "test/harness/README.md"
	text, test := readText(t, page), regexp.MustCompile("`(Test\\w+)`")
	group := regexp.MustCompile("((?:`Test\\w+`(?:,|\\s|and)*)+)in\\s`([\\w/]+)`")
	checked := 0
	for _, named := range group.FindAllStringSubmatch(text, -1) {
		for _, name := range test.FindAllStringSubmatch(named[1], -1) {
			checkCIRuns(t, page, named[2], name[1])
			checked++
		}
	}
	all := len(test.FindAllString(text, -1))
	if checked < max(all, 9) {
		t.Errorf("%s names %d tests, and %d of them with their folder", page, all, checked)
	}
}

func TestCIRunsTheTestsOfTheMutants(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(root, "test/mutants/testdata/*.txt"))
	if len(files) == 0 {
		t.Fatal("no mutants were found:", err)
	}
	for _, file := range files {
		_, rest, _ := strings.Cut(string(must.Read(t, file)), "\nsuite: ")
		suite, _, _ := strings.Cut(rest, "\n")
		if suite == "simulation" {
			suite = "raft TestSimulation"
		}
		folder, name, _ := strings.Cut(suite, " ")
		checkCIRuns(t, file, folder, name)
	}
}
