package ui

import (
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"

	"pando/docs"
)

// section is a heading of the manual, with the text up to the next one.
type section struct {
	File, Page  string // the path and the title of its page
	Heading, ID string
	level       int
	text        string // in lower case
}

// sectionsOf splits a page at its headings. The first one is the page's title.
func sectionsOf(name string, source []byte) (all []section) {
	end := len(source)
	for node := markdown.Parser().Parse(text.NewReader(source)).LastChild(); node != nil; node = node.PreviousSibling() {
		heading, ok := node.(*ast.Heading)
		if !ok || heading.Lines().Len() == 0 {
			continue
		}
		line := heading.Lines().At(0)
		attribute, _ := heading.AttributeString("id")
		id, _ := attribute.([]byte)
		all = append(all, section{
			Page: titleOf(source), Heading: strings.ReplaceAll(string(line.Value(source)), "`", ""),
			File: name, ID: string(id),
			level: heading.Level, text: string(bytes.ToLower(source[line.Start:end])),
		})
		end = line.Start
	}
	slices.Reverse(all)
	return all
}

// contentsOf returns the main headings of a page, unless they are too few to help.
func contentsOf(name string, source []byte) []section {
	main := slices.DeleteFunc(sectionsOf(name, source), func(s section) bool { return s.level != 2 })
	if len(main) < 3 {
		return nil
	}
	return main
}

// searchable are the sections of the guide, and then those of the reference.
var searchable = sync.OnceValue(func() (all []section) {
	for _, dir := range []string{".", "reference"} {
		names, _ := fs.Glob(docs.Files, path.Join(dir, "*.md")) // the pattern is valid
		for _, name := range names {
			source, _ := docs.Files.ReadFile(name) // it is built in
			all = append(all, sectionsOf(name, source)...)
		}
	}
	return all
})

// maxSearchWords bounds the work of a search, which anybody may ask for.
const maxSearchWords = 8

// search returns the sections that have all words of a query. Those that have them in their heading
// come first.
func search(query string) []section {
	words := strings.Fields(strings.ToLower(query))
	words = words[:min(len(words), maxSearchWords)]
	hasAll := func(text string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	}
	var inHeading, inText []section
	for _, s := range searchable() {
		if hasAll(strings.ToLower(s.Heading)) {
			inHeading = append(inHeading, s)
		} else if hasAll(s.text) {
			inText = append(inText, s)
		}
	}
	return append(inHeading, inText...)
}
