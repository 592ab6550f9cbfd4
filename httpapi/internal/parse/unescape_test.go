package parse

import (
	"net/url"
	"strings"
	"testing"
)

func FuzzUnescape(f *testing.F) {
	for _, s := range []string{"", "a+b", "%2B+%2b", "%ff%00\xff", "%", "%%%", "a%2", "%g0", "%0g", "%2541"} {
		f.Add(s)
		f.Add(strings.Repeat("%22a+", 170) + "a" + s) // at the end of a block
	}
	f.Fuzz(func(t *testing.T, s string) {
		got, err := unescape(s)
		want, wantErr := url.QueryUnescape(s)
		if got != want || err != wantErr {
			t.Fatalf("%q: %q, %v; want %q, %v", s, got, err, want, wantErr)
		}
	})
}
