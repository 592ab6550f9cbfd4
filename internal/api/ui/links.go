package ui

import (
	"net/url"
	"path"
	"strings"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"
)

// withServedLinks parses a page of the manual, whose links are written for the repository. A link to a
// file that the server has leads there. A link to any other file becomes text that names the file.
func withServedLinks(name string, source []byte) ast.Node {
	document := markdown.Parser().Parse(text.NewReader(source))
	var links []*ast.Link
	_ = ast.Walk(document, func(node ast.Node, entering bool) (ast.WalkStatus, error) { // it returns no error
		if link, ok := node.(*ast.Link); ok && entering {
			links = append(links, link)
		}
		return ast.WalkContinue, nil
	})
	folder := path.Join("docs", path.Dir(name))
	if name == changelog {
		folder = "."
	}
	for _, link := range links {
		target, err := url.Parse(string(link.Destination))
		if err != nil || target.IsAbs() || target.Path == "" {
			continue
		}
		file := path.Join(folder, target.Path)
		if served, ok := servedAs(file); ok {
			target.Path = strings.Repeat("../", strings.Count(name, "/")) + served
			link.Destination = []byte(target.String())
		} else {
			unlink(link, file)
		}
	}
	return document
}

// servedAs returns the name that a file of the repository has in the manual, if it is a part of it.
func servedAs(file string) (name string, ok bool) {
	name, inDocs := strings.CutPrefix(file, "docs/")
	if !inDocs && name != changelog {
		return "", false
	}
	_, err := readManual(name)
	return name, err == nil
}

// unlink replaces a link by its text and the path of its file.
func unlink(link *ast.Link, file string) {
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.ReplaceChild(parent, link, ast.NewString([]byte(" ("+file+" in Pando's source code)")))
}
