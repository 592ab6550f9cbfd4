package framing

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pando/internal/security/budget"
)

type recorder struct {
	*httptest.ResponseRecorder
	writes []string
}

func (r *recorder) Write(p []byte) (int, error) {
	r.writes = append(r.writes, string(p))
	return len(p), nil
}

// passed returns the writes that come of a text that is written in pieces of a size.
func passed(t *testing.T, contentType, text string, size int) []string {
	b, out := budget.New(budget.Options{Memory: 1 << 20}), &recorder{ResponseRecorder: httptest.NewRecorder()}
	w := NewWriter(out, b.Account(t.Context()))
	defer w.Close()
	w.Header().Set("Content-Type", contentType)
	for piece := range slices.Chunk([]byte(text), size) {
		if n, err := w.Write(piece); n != len(piece) || err != nil {
			t.Fatal(n, err)
		}
	}
	w.Finish()
	return out.writes
}

func TestBoundsAreFoundWhereverWritesEnd(t *testing.T) {
	for contentType, want := range map[string][]string{
		"application/json":  {"{1}\n", "{22}\n", "rest"},
		"text/event-stream": {"id: 1\ndata: a\n\n", "id: 2\ndata: b\n\n"},
	} {
		for size := 1; size < 32; size++ {
			if got := passed(t, contentType, strings.Join(want, ""), size); !slices.Equal(got, want) {
				t.Errorf("in pieces of %d: %q", size, got)
			}
		}
	}
}

func TestAMessageBeyondTheBudgetGoesInPieces(t *testing.T) {
	fits := strings.Repeat("y", 200_000) + "\n"
	text := strings.Repeat("x", 2<<20) + "\n" + fits
	got := passed(t, "", text, 32<<10)
	if len(got) < 5 || strings.Join(got, "") != text || got[len(got)-1] != fits {
		t.Errorf("%d writes, the last of %d bytes", len(got), len(got[len(got)-1]))
	}
}
