package store

import (
	"strings"
	"testing"

	"pando/tree"
)

// The general reader gives the same tree, so no restore shows whether the quick reader did its work.
func TestTheQuickReaderTakesAPlainFile(t *testing.T) {
	s := New(Options{})
	applyAll(s, putKey("/k", "value"))
	image := string(imageOf(t, s.Image()))
	file := image[strings.Index(image, `{"Path":"/1/k"`):]

	var attr tree.Attr
	d := newDecoder(strings.NewReader(file))
	taken := d.plainHead(&attr) && d.plainTail()
	if !taken || attr != (tree.Attr{Created: 1, Modified: 1}) || string(d.texts) != "value" {
		t.Errorf("taken: %t, with %+v and the value %q", taken, attr, d.texts)
	}

	d = newDecoder(strings.NewReader(strings.Replace(file, permanent, "2030-01-01T00:00:00Z", 1)))
	if d.plainHead(&attr) {
		t.Error("a file with a TTL was taken")
	}
	if !d.field() || string(d.token) != "Path" {
		t.Errorf("the general reader continues at %q: %v", d.token, d.err)
	}
}
