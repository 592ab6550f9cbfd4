package ui

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/must"
)

func get(t *testing.T, h http.Handler, path string, headers ...string) (*http.Response, string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	body, err := io.ReadAll(w.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return w.Result(), string(body)
}

func page(readOnly bool) http.Handler {
	o := Options{ReadOnly: readOnly, V3: func() V3 { return V3Unused }, Guards: func() []string { return nil }}
	return Handler(o, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
}

// TestFirstView: the page and each file that it names are there, are little together, and name no other host. The browser loads
// every module that they need at once, without having to find one in another.
func TestFirstView(t *testing.T) {
	h := page(false)
	_, index := get(t, h, "/ui/")
	size := len(index)
	named := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?:href|src)="([^"]+)"`).FindAllStringSubmatch(index, -1) {
		named[m[1]] = true
		resp, text := get(t, h, "/ui/"+m[1])
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", m[1], resp.Status)
		}
		size += len(text)
		if url := regexp.MustCompile(`(?i)(https?:)?//[a-z0-9-]+\.[a-z]{2,}`).FindString(text); url != "" && !strings.HasPrefix(url, "http://www.w3.org") {
			t.Errorf("%s names %s", m[1], url)
		}
	}
	if size > 100_000 {
		t.Errorf("the first view takes %d bytes", size)
	}
	needed := map[string]bool{}
	modules(t, h, "app.js", needed)
	for name := range load(Options{}, nil).files {
		if strings.HasSuffix(name, ".js") && named[name] != needed[name] {
			t.Errorf("index.html preloads %s: %v, and app.js needs it at once: %v", name, named[name], needed[name])
		}
	}
}

// modules adds a module to found, and those that have to be there before it runs.
func modules(t *testing.T, h http.Handler, name string, found map[string]bool) {
	if found[name] {
		return
	}
	found[name] = true
	_, text := get(t, h, "/ui/"+name)
	for _, m := range regexp.MustCompile(`(?m)^(?:import|export) .*from '([^']+)'`).FindAllStringSubmatch(text, -1) {
		if m[1] == "preact" { // so the import map calls it
			modules(t, h, "vendor/preact.js", found)
		} else {
			modules(t, h, path.Join(path.Dir(name), m[1]), found)
		}
	}
}

// TestJSDocIsNotServed: the lines keep their numbers, and only comments go. A "/**" in a string or a
// regular expression would take code with it.
func TestJSDocIsNotServed(t *testing.T) {
	jsdoc := regexp.MustCompile(`(?s) */\*\*\s+(\* )?@.*?\*/`)
	lineBreaks := func(comment string) string { return strings.Repeat("\n", strings.Count(comment, "\n")) }
	for name, served := range load(Options{}, nil).files {
		source, err := files.ReadFile("page/" + name)
		if err != nil {
			t.Fatal(err)
		}
		want := string(source)
		if !strings.HasPrefix(name, "vendor/") {
			want = jsdoc.ReplaceAllStringFunc(want, lineBreaks)
		}
		if string(served.text) != want {
			t.Errorf("%s is served as\n%s", name, served.text)
		}
	}
}

func TestHeaders(t *testing.T) {
	h := page(false)
	for _, path := range []string{"/ui/", "/ui/app.js", "/ui/manual/", "/ui/manual/reference/tls.md", "/ui/cluster.json"} {
		resp, _ := get(t, h, path)
		policy := resp.Header.Get("Content-Security-Policy")
		if !strings.HasPrefix(policy, "default-src 'none'; script-src 'self' 'sha256-") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: policy %q", path, policy)
		}
	}
	first, _ := get(t, h, "/ui/app.js")
	again, body := get(t, h, "/ui/app.js", "If-None-Match", first.Header.Get("Etag"))
	if again.StatusCode != http.StatusNotModified || body != "" {
		t.Errorf("asked again: %s, %d bytes", again.Status, len(body))
	}
	zipped, body := get(t, h, "/ui/app.js", "Accept-Encoding", "gzip, br")
	r, err := gzip.NewReader(strings.NewReader(body))
	if err != nil || zipped.Header.Get("Content-Encoding") != "gzip" {
		t.Fatal(err, zipped.Header)
	}
	_, plain := get(t, h, "/ui/app.js")
	if text, err := io.ReadAll(r); err != nil || string(text) != plain {
		t.Errorf("compressed it is another text: %v", err)
	}
	if _, text := get(t, page(true), "/ui/"); !strings.Contains(text, `name="pando-ui" content="readonly"`) {
		t.Error("a page for reading does not say so")
	}
	if resp, _ := get(t, h, "/ui/../ui.go"); resp.StatusCode != http.StatusNotFound {
		t.Errorf("a file beside the page: %s", resp.Status)
	}
}

// TestManual: the pages and headings that the page sends people to are there, and so is what the manual's pages show.
func TestManual(t *testing.T) {
	h := page(false)
	_, text := get(t, h, "/ui/problems.js")
	for _, rules := range []string{"judge.go", "ports.go", "settings.go", "troubles.go"} {
		text += string(must.Read(t, "../../cluster/status/overview/"+rules))
	}
	links := regexp.MustCompile(`['"]([a-z0-9/-]+\.md)(?:#([a-z0-9-]+))?['"]`).FindAllStringSubmatch(text, -1)
	if len(links) < 20 {
		t.Fatalf("the problems have only %d links to the manual", len(links))
	}
	for _, link := range links {
		resp, text := get(t, h, "/ui/manual/"+link[1])
		if resp.StatusCode != http.StatusOK || !strings.Contains(text, `id="`+link[2]+`"`) && link[2] != "" {
			t.Errorf("%s: %s, and has no such heading or page", link[0], resp.Status)
		}
	}
	_, list := get(t, h, "/ui/manual/")
	pages := regexp.MustCompile(`href="([^"]+\.md)"`).FindAllStringSubmatch(list, -1)
	if len(pages) < 30 {
		t.Errorf("the table of contents has only %d pages", len(pages))
	}
	for _, m := range pages {
		resp, text := get(t, h, "/ui/manual/"+m[1])
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", m[1], resp.Status)
		}
		for _, picture := range regexp.MustCompile(`<img src="([^"]+)"`).FindAllStringSubmatch(text, -1) {
			if resp, _ := get(t, h, path.Join("/ui/manual", path.Dir(m[1]), picture[1])); resp.StatusCode != http.StatusOK {
				t.Errorf("%s shows %s: %s", m[1], picture[1], resp.Status)
			}
		}
	}
	if resp, _ := get(t, h, "/ui/manual/nothing.md"); resp.StatusCode != http.StatusNotFound {
		t.Errorf("a page that is not there: %s", resp.Status)
	}
}

func TestManualHasContentsAndSearch(t *testing.T) {
	h := page(false)
	for path, want := range map[string]string{
		"/ui/manual/install.md":            `<a href="#as-a-service-of-systemd">As a service of systemd</a>`,
		"/ui/manual/?q=LATE+disk":          `manual/reference/troubleshooting.md#a-disk-that-is-mounted-late"`,
		"/ui/manual/?q=RequiresMountsFor":  `manual/reference/process.md#the-unit"`,
		"/ui/manual/?q=%3Cscript%3E+xyzzy": "&lt;script&gt; xyzzy”</h1>\n<ul><li>There are none.",
	} {
		if _, text := get(t, h, path); !strings.Contains(text, want) {
			t.Errorf("%s lacks %s", path, want)
		}
	}
}
