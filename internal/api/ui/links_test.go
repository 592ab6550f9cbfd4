package ui

import (
	"bytes"
	"html"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"

	"pando/docs"
	"pando/test/harness/must"
)

// withChangelog does for one test what package main does.
func withChangelog(t *testing.T) {
	docs.Changelog = string(must.Read(t, "../../../"+changelog))
	t.Cleanup(func() { docs.Changelog = "" })
}

// TestManualHasNoDeadLinks follows each link, anchor and picture of each page, behind a proxy that
// adds a path prefix.
func TestManualHasNoDeadLinks(t *testing.T) {
	withChangelog(t)
	h := http.StripPrefix("/prefix", page(false))
	served := map[string]string{}
	open := func(file string) string {
		if _, known := served[file]; !known {
			if resp, text := get(t, h, file); resp.StatusCode == http.StatusOK {
				served[file] = text
			}
		}
		return served[file]
	}
	pages := []string{changelog}
	must.Succeed(t, fs.WalkDir(docs.Files, ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
		return err
	}))
	address := regexp.MustCompile(`<(?:a|img) [^>]*?(?:href|src)="([^"]*)"`)
	followed := 0
	for _, name := range pages {
		base := &url.URL{Path: "/prefix/ui/manual/" + name}
		for _, link := range address.FindAllStringSubmatch(open(base.Path), -1) {
			target, err := base.Parse(html.UnescapeString(link[1]))
			must.Succeed(t, err)
			if target.IsAbs() {
				continue
			}
			followed++
			text := open(target.Path)
			hasAnchor := target.Fragment != "" && path.Ext(target.Path) == ".md"
			if text == "" || (hasAnchor && !strings.Contains(text, `id="`+target.Fragment+`"`)) {
				t.Errorf("%s has a dead link to %s", name, link[1])
			}
		}
	}
	if followed < 500 {
		t.Errorf("the manual has only %d links", followed)
	}
}

func TestLinksAreServedOrNamed(t *testing.T) {
	withChangelog(t)
	for _, c := range []struct{ page, link, want string }{
		{"reference/tls.md", "[a](../install.md#b)", `<a href="../install.md#b">a</a>`},
		{"reference/tls.md", "[a](../../CHANGELOG.md)", `<a href="../CHANGELOG.md">a</a>`},
		{"CHANGELOG.md", "[a](docs/reference/tls.md)", `<a href="reference/tls.md">a</a>`},
		{"install.md", "[a](#b) [c](https://example.com/d)", `<a href="#b">a</a> <a href="https://example.com/d">c</a>`},
		{"install.md", "[the *policy*](../SECURITY.md#b).", "the <em>policy</em> (SECURITY.md in Pando's source code)."},
		{"CHANGELOG.md", "[a](README.md)", "a (README.md in Pando's source code)"},
		{"install.md", "[a](dev/)", "a (docs/dev in Pando's source code)"},
	} {
		var got bytes.Buffer
		must.Succeed(t, markdown.Renderer().Render(&got, []byte(c.link), withServedLinks(c.page, []byte(c.link))))
		if got.String() != "<p>"+c.want+"</p>\n" {
			t.Errorf("%s in %s is shown as %s", c.link, c.page, &got)
		}
	}
}

func TestManualWithoutItsSlash(t *testing.T) {
	resp, _ := get(t, page(false), "/ui/manual?q=disk")
	if got := resp.Header.Get("Location"); got != "manual/?q=disk" {
		t.Errorf("%s, to %q", resp.Status, got)
	}
}
