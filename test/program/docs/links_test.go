package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/fixtures"
	"pando/test/harness/server"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	code    = regexp.MustCompile("(?s)```.*?\n *```")
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	dropped = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// anchors are the names that GitHub gives a page's headings.
func anchors(page string) map[string]bool {
	all := map[string]bool{}
	for _, h := range heading.FindAllStringSubmatch(code.ReplaceAllString(page, ""), -1) {
		all[strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
	}
	return all
}

// TestLinks: what a page links to is in the repository, the heading too.
func TestLinks(t *testing.T) {
	pages := []string{
		"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "packaging/helm/pando/README.md",
		"test/README.md", "test/clients/README.md", "test/harness/README.md",
	}
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			name, _ := filepath.Rel(root, path)
			pages = append(pages, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	links := 0
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range link.FindAllStringSubmatch(code.ReplaceAllString(string(text), ""), -1) {
			if strings.Contains(l[1], "://") {
				continue
			}
			links++
			name, anchor, _ := strings.Cut(l[1], "#")
			target := filepath.Join(root, page)
			if name != "" {
				target = filepath.Join(root, filepath.Dir(page), name)
			}
			there, err := os.ReadFile(target)
			if info, missing := os.Stat(target); missing == nil && info.IsDir() {
				err = nil
			}
			if err != nil {
				t.Errorf("%s links to %s: %v", page, l[1], err)
			} else if anchor != "" && !anchors(string(there))[anchor] {
				t.Errorf("%s links to %s, and there is no such heading", page, l[1])
			}
		}
	}
	if links < 100 {
		t.Errorf("only %d links were found", links)
	}
}

// userPages are the guide and the reference, by their paths below docs.
func userPages() []string {
	docs := os.DirFS(filepath.Join(root, "docs"))
	guide, _ := fs.Glob(docs, "*.md") // the patterns are valid
	reference, _ := fs.Glob(docs, "reference/*.md")
	return append(guide, reference...)
}

// TestContents: docs/README.md, which the server shows at /ui/manual/, lists every page for users.
func TestContents(t *testing.T) {
	contents := readPage(t, "docs/README.md")
	for _, page := range userPages() {
		if page != "README.md" && !strings.Contains(contents, "]("+page+")") {
			t.Errorf("%s is not listed", page)
		}
	}
}

// The changelog names each release with its commit, in a section or in the table of earlier releases.
// The tests have the data of exactly those releases, and run the last one.
func TestEachReleaseOfTheChangelogIsTested(t *testing.T) {
	const (
		section = "## (\\S+) - [\\d-]+\n\nThis release is commit `[0-9a-f]{8,}`"
		row     = "\\| ([\\d.]+) \\| `[0-9a-f]{8,}` \\|"
	)
	release := regexp.MustCompile("(?m)^(?:" + section + "|" + row + ")")
	var released []string
	want := []string{fixtures.OfPando("devel")} // the build before 1.0.0
	for _, m := range release.FindAllStringSubmatch(readPage(t, "CHANGELOG.md"), -1) {
		if version := m[1] + m[2]; version != config.Version {
			released = append(released, version)
			want = append(want, fixtures.OfPando(version))
		}
	}
	slices.Sort(want)
	if got := fixtures.EveryPando(t); !slices.Equal(got, want) {
		t.Errorf("the fixtures are %q, but the changelog's releases with a commit need %q", got, want)
	}
	if len(released) == 0 || released[0] != server.LastVersion() {
		t.Errorf("the changelog has %q, and the tests take %s for the last release", released, server.LastVersion())
	}
}

// TestFilesOfArchitecture: the files that docs/dev/architecture.md names exist. A name without a folder belongs to the one
// before it.
func TestFilesOfArchitecture(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "docs", "dev/architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	folder := ""
	names := regexp.MustCompile("`([\\w/]+\\.go)`").FindAllStringSubmatch(string(text), -1)
	if len(names) < 30 {
		t.Errorf("only %d files were found", len(names))
	}
	for _, name := range names {
		if strings.Contains(name[1], "/") {
			folder = filepath.Dir(name[1])
		}
		if _, err := os.Stat(filepath.Join(root, folder, filepath.Base(name[1]))); err != nil {
			t.Error(err)
		}
	}
}
