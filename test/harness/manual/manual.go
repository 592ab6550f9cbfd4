// Package manual gives tests the code blocks of README.md, docs/ and the chart's README.
//
// A block's name is the second word after its opening fence, as in "bash drill". Readers do not see
// the name. Tests ask for blocks by name, so headings and prose may change, and blocks may move.
package manual

import (
	_ "embed"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// Code is a fenced block.
type Code struct {
	Page           string // its path in the repository
	Language, Name string // either may be empty
	Text           string
}

// repository is found at the start, because tests may change the working directory.
var repository = findRepository()

func findRepository() fs.FS {
	dir, _ := os.Getwd() // All reports the missing pages
	for {
		_, err := os.Stat(filepath.Join(dir, "go.mod"))
		if err == nil || dir == filepath.Dir(dir) {
			return os.DirFS(dir)
		}
		dir = filepath.Dir(dir)
	}
}

var fenced = regexp.MustCompile("(?ms)^ *```(\\w*) ?(\\S*)\n(.*?)^ *```$")

// Parse returns the blocks of one page.
func Parse(page, text string) (all []Code) {
	for _, found := range fenced.FindAllStringSubmatch(text, -1) {
		all = append(all, Code{Page: page, Language: found[1], Name: found[2], Text: found[3]})
	}
	return all
}

// All returns the blocks of the README, the chart's README, the guide and the reference.
func All(t testing.TB) (all []Code) {
	t.Helper()
	guide, _ := fs.Glob(repository, "docs/*.md") // the patterns are valid
	reference, _ := fs.Glob(repository, "docs/reference/*.md")
	for _, page := range slices.Concat([]string{"README.md", "packaging/helm/pando/README.md"}, guide, reference) {
		text, err := fs.ReadFile(repository, page)
		must.Succeed(t, err)
		all = append(all, Parse(page, string(text))...)
	}
	return all
}

//go:embed retired.md
var retired string

// Find returns the block with a name, from the manual or from retired.md. Several blocks of one page may
// share a name, and are then joined.
func Find(t testing.TB, name string) Code {
	t.Helper()
	parts := slices.DeleteFunc(append(All(t), Parse("retired.md", retired)...), func(c Code) bool { return c.Name != name })
	if len(parts) == 0 {
		t.Fatalf("the manual has no block with the name %s", name)
	}
	whole := parts[0]
	for _, part := range parts[1:] {
		if part.Page != whole.Page {
			t.Fatalf("both %s and %s have a block with the name %s", whole.Page, part.Page, name)
		}
		whole.Text += part.Text
	}
	return whole
}

// Block returns the text of the block with a name.
func Block(t testing.TB, name string) string {
	t.Helper()
	return Find(t, name).Text
}

// Step is a command after a prompt, such as "$ " or "node1# ", and the output that the page shows.
type Step struct{ Machine, Command, Output string }

var (
	prompt       = regexp.MustCompile(`^(?:(\w*)\$|(\w+)#) (.*)`)
	continuation = regexp.MustCompile(`(?:(&&)| \\)\n +`)
)

// Steps returns the commands of a block that has prompts. Continued lines are joined.
func (c Code) Steps() (steps []Step) {
	for line := range strings.Lines(continuation.ReplaceAllString(c.Text, "$1 ")) {
		if found := prompt.FindStringSubmatch(line); found != nil {
			steps = append(steps, Step{Machine: found[1] + found[2], Command: found[3]})
		} else if steps != nil {
			steps[len(steps)-1].Output += line
		}
	}
	return steps
}

// Session returns the commands of the named blocks, in the order of the names.
func Session(t testing.TB, names ...string) (all []Step) {
	t.Helper()
	for _, name := range names {
		steps := Find(t, name).Steps()
		if steps == nil {
			t.Fatalf("the block %s has no prompt", name)
		}
		all = append(all, steps...)
	}
	return all
}
