package main

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"pando/test/harness/must"
)

const root = "../.."

// A change of the product or the tests must not leave a mutant without its text or its suite.
func TestEachMutantStillApplies(t *testing.T) {
	mutants, err := readMutants(root)
	if err != nil || len(mutants) == 0 {
		t.Fatalf("%d mutants: %v", len(mutants), err)
	}
	for _, m := range mutants {
		source, err := m.source(root)
		if err == nil {
			_, err = parser.ParseFile(token.NewFileSet(), m.file, source, 0)
		}
		if err != nil {
			t.Errorf("testdata/%s.txt: %v", m.name, err)
		}
		if !slices.ContainsFunc(testsIn(t, m.suite.folder), regexp.MustCompile(m.suite.tests).MatchString) {
			t.Errorf("testdata/%s.txt: %s has no test %s", m.name, m.suite.folder, m.suite.tests)
		}
	}
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

func testsIn(t *testing.T, folder string) (tests []string) {
	files, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for _, match := range testFunction.FindAllSubmatch(must.Read(t, file), -1) {
			tests = append(tests, string(match[1]))
		}
	}
	return tests
}
