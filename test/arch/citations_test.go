package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// citation is a page, and the sections that are named behind it: "docs/dev/spec/keys.md, sections 13 and 17".
	citation = regexp.MustCompile(`([\w./-]+\.md)(?:, sections? (\d[\d.]*(?:(?:, | and | to )\d[\d.]*)*))?`)
	number   = regexp.MustCompile(`\d+(?:\.\d+)?`)
	heading  = regexp.MustCompile(`(?m)^#+ (\d+(?:\.\d+)?)\.? `)
	// elsewhere is a section of a document that is named otherwise: those of the internet are found by their numbers.
	elsewhere = regexp.MustCompile(`(\S+ \S+), sections? \d`)
)

// TestCitations: a page that a comment names is in the repository, and has the sections that the comment names.
func TestCitations(t *testing.T) {
	for _, s := range sources(t) {
		for _, group := range s.ast.Comments {
			text := strings.Join(strings.Fields(group.Text()), " ")
			for _, c := range elsewhere.FindAllStringSubmatch(text, -1) {
				if !strings.HasSuffix(c[1], ".md") && !strings.Contains(c[1], "RFC ") {
					t.Errorf("%s:%d cites %q, which is no page of the repository", s.name, s.line(group), c[0])
				}
			}
			for _, c := range citation.FindAllStringSubmatch(text, -1) {
				page, ok := readPage(s.dir, c[1])
				if !ok {
					t.Errorf("%s:%d names %s, which is not there", s.name, s.line(group), c[1])
					continue
				}
				sections := map[string]bool{}
				for _, h := range heading.FindAllStringSubmatch(page, -1) {
					sections[h[1]] = true
				}
				for _, n := range number.FindAllString(c[2], -1) {
					if !sections[n] {
						t.Errorf("%s:%d names section %s of %s, which has none", s.name, s.line(group), n, c[1])
					}
				}
			}
		}
	}
}

// readPage finds a page by its path from the root, from docs, or from the folder of the file that names it.
func readPage(dir, name string) (text string, ok bool) {
	for _, folder := range []string{"", "docs", dir} {
		if b, err := os.ReadFile(filepath.Join(root, folder, name)); err == nil {
			return string(b), true
		}
	}
	return "", false
}
