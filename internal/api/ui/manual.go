package ui

import (
	"bytes"
	"cmp"
	"html/template"
	"net/http"
	"path"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"

	"pando/docs"
)

// markdown understands what the manual is written in. It is safe for concurrent use.
var markdown = goldmark.New(
	// The content security policy forbids inline styles, with which tables are aligned by default.
	goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
	goldmark.WithParserOptions(parser.WithAutoHeadingID()),
)

// manualPage is a page of the manual.
type manualPage struct {
	Title string
	Root  string // the way to the page's own files
	Body  template.HTML

	Contents []section
	Query    string
	Found    []section
}

var manualTemplate = template.Must(template.New("").Parse(`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{{.Title}} – Pando</title>
<link rel="icon" href="{{.Root}}icon.svg">
<link rel="stylesheet" href="{{.Root}}style.css">
</head>
<body class="document">
<header>
<a class="name" href="{{.Root}}"><img src="{{.Root}}icon.svg" alt="" width="24" height="24"> Pando</a>
<nav aria-label="Views">
<a href="{{.Root}}">Keys</a>
<a href="{{.Root}}#cluster">Cluster</a>
<a href="{{.Root}}manual/" aria-current="true">Manual</a>
</nav>
<form class="find" role="search" action="{{.Root}}manual/">
<input type="search" name="q" value="{{.Query}}" placeholder="Search the manual" aria-label="Search the manual">
</form>
</header>
<article class="manual">
{{- if .Query}}
<h1>Sections with “{{.Query}}”</h1>
<ul>{{range .Found}}
<li><a href="{{$.Root}}manual/{{.File}}#{{.ID}}">{{.Heading}}</a> <span class="dim">{{.Page}}</span></li>
{{- else}}<li>There are none.</li>{{end}}
</ul>
{{- else}}
{{- with .Contents}}
<nav class="contents" aria-label="On this page">{{range .}}<a href="#{{.ID}}">{{.Heading}}</a> {{end}}</nav>
{{- end}}
{{.Body}}
{{- end}}
</article>
</body>
</html>
`))

// manual answers for a file of the manual by its path; "" is the table of contents. Links between the files, and to headings, work as in
// the repository (see withServedLinks). With a query, the page lists the sections that match it instead.
func manual(w http.ResponseWriter, name, query string) {
	name = cmp.Or(name, "README.md")
	if place, moved := movedPages[name]; moved {
		// The address is relative, because a reverse proxy may serve the manual below a prefix.
		w.Header().Set("Location", strings.Repeat("../", strings.Count(name, "/"))+place)
		w.WriteHeader(http.StatusFound)
		return
	}
	text, err := readManual(name)
	if err != nil {
		http.Error(w, "The manual in this server has no "+name+".", http.StatusNotFound)
		return
	}
	if path.Ext(name) != ".md" {
		w.Header()["Content-Type"] = []string{typeOf(name)}
		_, _ = w.Write(text) // the client may have left
		return
	}
	var body bytes.Buffer
	if err := markdown.Renderer().Render(&body, text, withServedLinks(name, text)); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	page := manualPage{
		Title: titleOf(text),
		Root:  strings.Repeat("../", strings.Count(name, "/")+1),
		Body:  template.HTML(body.String()), // HTML in the text was left out

		Contents: contentsOf(name, text),
	}
	if query != "" {
		page.Title, page.Query, page.Found = "Search", query, search(query)
	}
	w.Header()["Content-Type"] = []string{typeOf(".html")}
	_ = manualTemplate.Execute(w, page) // the client may have left
}

// changelog lies one folder above the manual in the repository. The server shows it beside the table of
// contents.
const changelog = "CHANGELOG.md"

// readManual returns a file of the manual.
func readManual(name string) ([]byte, error) {
	if name == changelog && docs.Changelog != "" {
		return []byte(docs.Changelog), nil
	}
	return docs.Files.ReadFile(name)
}

// titleOf is the first heading of a page.
func titleOf(text []byte) string {
	first, _, _ := bytes.Cut(text, []byte("\n"))
	return strings.Trim(string(first), "# ")
}
