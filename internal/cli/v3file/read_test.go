package v3file

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestHalfOfASurrogatePairIsRefused(t *testing.T) {
	for value, refused := range map[string]bool{
		`\ud83d`: true, `a\ude00`: true, `\ud83d\ude00`: false, `\uFFFD`: false, "\ufffd\\n": false,
	} {
		text := "[\n" + `{"key":"/a","value":"` + value + `"}]`
		_, err := Read(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))))
		if refused != (err != nil) || refused && !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestEditedYAMLExport(t *testing.T) {
	for edit, want := range map[string]string{
		"a: !important":          "line 2: the tag !important would be lost; put the value into quotes",
		"<<: {x: 1}":             "/d/x=1;",
		`"<<": {x: 1}`:           "/d/<</x=1;",
		"null: 1":                "/d/null=1;",
		"a: &a {x: 1.10}\nb: *a": "/d/a/x=1.10;/d/b/x=1.10;",
		"a: {x: 1}\na: {y: 2}":   "/d/a/x=1;/d/a/y=2;",
		"a: 1\na: {x: 2}":        "/d/a=1;/d/a/x=2;",
		"a: {x: 1}\na: {x: 2}":   "line 3: /d/a/x is also on line 2",
		"/: self\n\"\": {..: ~}": "/d=self;/d//..=;",
		"a: [1]":                 "line 2: this file may have only text as values; put the list into quotes",
		"text":                   "line 2: there should be names with values",
	} {
		text := yamlHead + "\"/d\"\n" + edit + "\n"
		file, err := Read(io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))))
		var got string
		if err != nil {
			got = err.Error()
		} else {
			for n := range file.Nodes {
				got += fmt.Sprintf("%s=%s;", n.Key, n.Value)
			}
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", edit, got, want)
		}
	}
}
