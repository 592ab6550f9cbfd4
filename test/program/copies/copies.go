// Package copies holds the commands and the web page to the same cases of undo, copy and import, which
// are in cases.txt. It prepares each case on a real server, and checks the keys afterwards. The test in
// this package acts with the commands, and TestCopiesAgree in ../browser acts with the page.
package copies

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

//go:embed cases.txt
var casesText string

// lowLimit is the size of a request in the cases that are limited.
const lowLimit = 512 << 10

// Action is what a case asks of a command, or of the page.
type Action struct {
	Name    string // of the case
	Verb    string // undo, copy, import or prune
	Dir     string // to undo, to copy, or to import into
	To      string // of a copy
	File    string // to import
	Before  int64  // the first index or revision to undo
	Refused bool   // the action must report a failure
}

// testCase has the words of each line of a case, by the line's first word.
type testCase struct {
	name  string
	lines map[string][]string
}

func (c testCase) is(word string) bool { return slices.Contains(c.lines["is"], word) }

func casesOf(api string) []testCase {
	var all []testCase
	for _, text := range strings.Split(casesText, "\n== ")[1:] {
		title, body, _ := strings.Cut(text, "\n")
		apis, name, _ := strings.Cut(title, ": ")
		if !strings.Contains(apis, api) {
			continue
		}
		c := testCase{name, map[string][]string{}}
		for line := range strings.Lines(strings.TrimSpace(body)) {
			words := strings.Fields(line)
			c.lines[words[0]] = words[1:]
		}
		all = append(all, c)
	}
	return all
}

// Run has act carry out the cases of an API, "v2" or "v3", and checks the keys afterwards. It calls act
// twice, because the server gets lower limits for the last cases.
func Run(t *testing.T, api string, forPage bool, act func(endpoint string, actions []Action)) {
	options := server.Options{Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	s := server.Start(t, options)
	keys := newKeys(t, s.Endpoint, api)
	cases := slices.DeleteFunc(casesOf(api), func(c testCase) bool { return forPage && c.is("no-page") })
	var ordinary, limited []Action
	for i, c := range cases {
		if action := keys.prepare(c, dirOf(i)); c.is("limited") {
			limited = append(limited, action)
		} else {
			ordinary = append(ordinary, action)
		}
	}
	act(s.Endpoint, ordinary)

	must.Succeed(t, s.Stop())
	options.Args = []string{fmt.Sprint("--max-body-bytes=", lowLimit), fmt.Sprint("--max-request-bytes=", lowLimit)}
	s = server.Start(t, options)
	act(s.Endpoint, limited)

	for i, c := range cases {
		got, want := keys.list(dirOf(i)), slices.Sorted(slices.Values(c.lines["after"]))
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", c.name, got, want)
		}
	}
}

func dirOf(i int) string { return fmt.Sprintf("/case%02d", i) }

// prepare writes the keys of a case below a directory, and returns what is to be done there.
func (k *keys) prepare(c testCase, dir string) Action {
	do := c.lines["do"]
	a := Action{Name: c.name, Verb: do[0], Dir: dir, Refused: c.is("refused")}
	for _, word := range c.lines["before"] {
		a.Before = k.change(dir, word) + 1
	}
	for _, word := range c.lines["later"] {
		k.change(dir, word)
	}
	switch a.Verb {
	case "copy":
		a.Dir, a.To = dir+"/"+do[1], dir+"/"+do[2]
	case "import", "prune":
		a.File = k.file(do[1])
	case "reimport":
		export := server.Pando(k.t, "export", "--endpoints", k.endpoint, fmt.Sprint("--v3=", k.v3), dir+"/"+do[1])
		a.Verb, a.Dir, a.File = "import", dir+"/"+do[2], k.file(export)
	}
	return a
}

func (k *keys) file(text string) string {
	name := filepath.Join(k.t.TempDir(), "keys.json")
	must.Succeed(k.t, os.WriteFile(name, []byte(text), 0o600))
	return name
}
