package jsonstring

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"testing"

	"pando/test/harness/seeds"
)

// likeEncodingJSON is what encoding/json makes of a string, without the quotes.
func likeEncodingJSON(t *testing.T, s string) []byte {
	t.Helper()
	b, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	return b[1 : len(b)-1]
}

var oddStrings = []string{
	"", "plain", "\"\\/", "\x00\x01\b\f\n\r\t\x1f\x7f", "<a href='x'>&", "\u2028 \u2029 \u2027", "é 世 😀", "\xff\xfe",
	"\xc3", "\xe4\xb8", "\xf0\x9f\x98", "a\xc3(", "\xed\xa0\x80", "\xef\xbf\xbd", "\xc0\x80", "\u2028\xe2\x80", "\x80\x80\x80\x80\x80",
}

func TestAppend(t *testing.T) {
	for _, s := range oddStrings {
		if got, want := Append(nil, s), likeEncodingJSON(t, s); !bytes.Equal(got, want) {
			t.Errorf("%q: %s, want %s", s, got, want)
		}
		long := bytes.ReplaceAll(bytes.ReplaceAll(likeEncodingJSON(t, s), []byte(`\b`), []byte(`\u0008`)), []byte(`\f`), []byte(`\u000c`))
		if got := AppendLong(nil, s); !bytes.Equal(got, long) {
			t.Errorf("%q: %s, want %s", s, got, long)
		}
	}
}

func FuzzString(f *testing.F) {
	for _, s := range oddStrings {
		f.Add(s, uint8(3))
	}
	f.Fuzz(func(t *testing.T, s string, n uint8) {
		want := likeEncodingJSON(t, s)
		if got := Append(nil, s); !bytes.Equal(got, want) {
			t.Fatalf("%q: %s, want %s", s, got, want)
		}
		at := Cut(s, int(n)+4)
		if got := Append(Append(nil, s[:at]), s[at:]); !bytes.Equal(got, want) {
			t.Fatalf("%q cut at %d: %s, want %s", s, at, got, want)
		}
		if at == 0 && s != "" {
			t.Fatalf("%q: cut makes no progress", s)
		}
	})
}

// TestPlainPrefix compares eight bytes at a time with one at a time.
func TestPlainPrefix(t *testing.T) {
	seed := seeds.Of(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	for range 200_000 {
		b := make([]byte, rng.IntN(40))
		for i := range b {
			if b[i] = byte('a' + rng.IntN(26)); rng.IntN(20) == 0 {
				b[i] = byte(rng.IntN(256))
			}
		}
		want := 0
		for want < len(b) && plain[b[want]] {
			want++
		}
		if n := plainPrefix(string(b)); n != want {
			t.Fatalf("%q: %d, want %d", b, n, want)
		}
	}
}
