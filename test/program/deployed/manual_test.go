//go:build long

package deployed

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/must"
)

// page is the text of a page of the manual.
type page struct {
	t    *testing.T
	text string
}

// manual returns a page of this checkout.
func manual(t *testing.T, name string) page {
	return page{t, string(must.Read(t, "../../../docs/"+name))}
}

// installedManual returns a page of the package that a machine has.
func installedManual(t *testing.T, m *hosts.Machine, name string) page {
	return page{t, string(must.Read(t, m.Path("/usr/share/doc/pando/docs/"+name)))}
}

var fenced = regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```")

// blocks returns the code between a heading and the next one.
func (p page) blocks(heading string) (blocks []string) {
	p.t.Helper()
	_, section, _ := strings.Cut(p.text, "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, found := range fenced.FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.ReplaceAll(found[1], "amd64", runtime.GOARCH))
	}
	if blocks == nil {
		p.t.Fatalf("the manual has no code below %q", heading)
	}
	return blocks
}

// block returns the first of those blocks that contains a text.
func (p page) block(heading, text string) string {
	p.t.Helper()
	blocks := p.blocks(heading)
	i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
	if i < 0 {
		p.t.Fatalf("the manual has no %q below %q", text, heading)
	}
	return blocks[i]
}

// prompted is a command of an example, with its machine and its output.
var prompted = regexp.MustCompile(`(?m)^([a-c])[#$] (.*)\n(?:(TOKEN|\d+)\n)?`)

// follow types the commands of examples whose prompts name the machines a, b and c. What stands for
// TOKEN replaces it in later commands.
func follow(t *testing.T, machines []*hosts.Machine, examples ...string) {
	t.Helper()
	var token string
	for _, line := range prompted.FindAllStringSubmatch(strings.Join(examples, ""), -1) {
		got := machines[line[1][0]-'a'].Run(strings.ReplaceAll(line[2], "TOKEN", token))
		if want := line[3]; want == "TOKEN" {
			token = got
		} else if want != "" && got != want {
			t.Fatalf("%s: %q, want %q", line[2], got, want)
		}
	}
}
