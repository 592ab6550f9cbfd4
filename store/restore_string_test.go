package store

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"pando/test/harness/seeds"
)

// TestVerbatimPart compares eight bytes at a time with one at a time.
func TestVerbatimPart(t *testing.T) {
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 200_000 {
		b := make([]byte, random.IntN(40))
		for i := range b {
			if b[i] = byte('a' + random.IntN(26)); random.IntN(20) == 0 {
				b[i] = byte(random.IntN(256))
			}
		}
		want, wantASCII := 0, true
		for want < len(b) && verbatim[b[want]] {
			wantASCII = wantASCII && b[want] < 0x80
			want++
		}
		if n, ascii := verbatimPart(b); n != want || ascii != wantASCII {
			t.Fatalf("%q: %d, %v; want %d, %v", b, n, ascii, want, wantASCII)
		}
	}
}

// Other programs may escape a snapshot's strings in any way that JSON allows. Each pair of escapes
// has to mean what it means to encoding/json, or be refused as there.
func TestEscapesAreThoseOfJSON(t *testing.T) {
	escapes := strings.Fields(`x \" \\ \/ \b \f \n \r \t \a \u0000 \u1239 \uabcf \uABCF \uDeAd \ud83d \uDE00 \uFFFD` +
		` \u00/0 \u00:0 \u00@0 \u00G0 \u00g0 \u12`)
	for _, first := range escapes {
		for _, second := range escapes {
			text := `"` + first + second + `"`
			var want string
			invalid := json.Unmarshal([]byte(text), &want)
			d := newDecoder(iotest.OneByteReader(strings.NewReader(text)))
			d.text()
			if (d.err == nil) != (invalid == nil) || (invalid == nil && string(d.token) != want) {
				t.Errorf("%s is read as %q, %v; want %q, %v", text, d.token, d.err, want, invalid)
			}
		}
	}
}
