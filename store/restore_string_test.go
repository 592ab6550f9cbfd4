package store

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/iotest"
)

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

// The garbage collector rests during a start, so each buffer that is dropped adds to the peak of memory.
func TestLongStringsShareOneBuffer(t *testing.T) {
	long := `"` + strings.Repeat("v", 100_000) + `"`
	d := newDecoder(strings.NewReader(long + ` "\ufffd" ` + long))
	d.text()
	first := &d.token[0]
	d.text()
	d.text()
	if d.err != nil || &d.token[0] != first {
		t.Errorf("the second long string has a buffer of its own (error: %v)", d.err)
	}
}
