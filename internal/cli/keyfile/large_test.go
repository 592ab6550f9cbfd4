package keyfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pando/test/harness/seeds/property"
)

var exports = []string{
	`{"action":"get","node":{"key":"/d","dir":true,"nodes":[{"key":"/d/a","dir":true,"nodes":[{"key":"/d/a/b","value":"1"},` +
		`{"key":"/d/a/c","value":"","ttl":5}]},{"key":"/d/a-b","value64":"/w=="},{"key":"/d/e","dir":true}],"modifiedIndex":3}}`,
	`{"key":"/d","nodes":[{"key":"/d/a","dir":true,"modifiedIndex":2},{"key":"/d/b","dir":true,"modifiedIndex":3}],"dir":true}`,
	`[{"key":"/d/a/b","value":"1","level":2},{"key":"/d/a-b","value":[2]},{"key":"/d/a/a","dir":true}]`,
	`{"key":"/d/b","value":"1"}` + "\n" + `{"key":"/d/a","value":"2"}`,
	Origin("/d") + "a:\n  b: |+\n    c: 1\n    d: 2\n\n  c:\n    d: 1\n    e: {}\n  d:\n  - 1\n  - 2\n# note\n" +
		"? b\n: a: 1\n  b: 2\nc: &x\n  a: 1\n  b: 2\nd:\n  <<:\n    a: 1\n    b: 2\n  c: two\n   lines\ne: 1",
}

// agreement reports whether a file is read in bounded memory, and how that differs from Parse.
func agreement(text string) (taken bool, err error) {
	l := parseLarge(strings.NewReader(text), 1)
	if l == nil {
		return false, nil
	}
	f, err := Parse([]byte(text))
	if err != nil {
		return true, err
	}
	for n := range l.Nodes {
		l.Keys = append(l.Keys, Key{Name: n.Key, Value: n.Value, Dir: n.Dir, TTL: n.TTL})
	}
	all := func(f *File) string {
		return fmt.Sprint(describe(f), len(f.Keys), f.Partial, slices.Sorted(slices.Values(f.Unopened)))
	}
	if all(f) != all(&l.File) {
		err = fmt.Errorf("%q, want %q", all(&l.File), all(f))
	}
	return true, err
}

// TestLargeAgreesWithParse: whatever happens to an export, it is read the same, or left to Parse.
func TestLargeAgreesWithParse(t *testing.T) {
	for _, text := range exports {
		if taken, err := agreement(text); !taken || err != nil {
			t.Errorf("%s\nis taken: %t, %v", text, taken, err)
		}
		for end := range text {
			if _, err := agreement(text[:end]); err != nil {
				t.Errorf("%s\n%v", text[:end], err)
			}
		}
	}
	pieces := append(strings.Split("ab/ \t\n\r:,-#?|\"'[]{}\xff\x00", ""), "", "", "  ", "\n---\n", "*x", `\ud800`, `"nodes":[],`)
	property.Check(t, func(t *rapid.T) {
		text := rapid.SampledFrom(exports).Draw(t, "file")
		for range rapid.IntRange(1, 3).Draw(t, "changes") {
			at := rapid.IntRange(0, 1<<20).Draw(t, "at") % (len(text) + 1)
			end := min(len(text), at+rapid.IntRange(0, 20).Draw(t, "removed"))
			text = text[:at] + rapid.SampledFrom(pieces).Draw(t, "added") + text[end:]
		}
		if _, err := agreement(text); err != nil {
			t.Fatalf("%q\n%v", text, err)
		}
	})
}
