package snapshot_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"pando/snapshot"
	"pando/test/harness/must"
)

// text is a payload that can be written more than once.
type text string

func (p text) WriteTo(w io.Writer) (int64, error) { return strings.NewReader(string(p)).WriteTo(w) }

func TestAppendixIsFoundOnlyBehindTheDatabase(t *testing.T) {
	for length := range snapshot.Sector + 1 {
		stream, err := snapshot.NewStream(snapshot.Meta{Index: 7, Term: 2}, text(strings.Repeat("x", length)))
		must.Succeed(t, err)
		const pages = 4096
		file, appendix := bytes.NewBuffer(make([]byte, pages)), snapshot.Appendix{Stream: stream, Optional: length%2 == 0}
		n, err := appendix.WriteTo(file)
		size := int64(file.Len())
		if err != nil || n != appendix.Size() || size != pages+n || size%snapshot.Sector != 0 {
			t.Fatalf("a payload of %d bytes: %d bytes of %d are written: %v", length, n, appendix.Size(), err)
		}
		r := bytes.NewReader(file.Bytes())
		half, err := snapshot.OpenAppendix(r, pages, size)
		must.Succeed(t, err)
		if found, err := snapshot.Verify(half, half.Size(), nil); err != nil || found.Meta.Index != 7 {
			t.Fatalf("a payload of %d bytes: %+v, %v", length, found, err)
		}
		// A database that has grown into the appendix is still followed by a mark.
		for databaseEnd, want := range map[int64]bool{0: false, pages: true, 10 * pages: true, size: false} {
			if has, err := snapshot.HasAppendix(r, databaseEnd); has != want || err != nil {
				t.Fatalf("an appendix at offset %d: %t, %v", databaseEnd, has, err)
			}
			if has, err := snapshot.HasEssentialAppendix(r, databaseEnd); has != (want && !appendix.Optional) || err != nil {
				t.Fatalf("an essential appendix at offset %d: %t, %v", databaseEnd, has, err)
			}
		}
		if _, err := snapshot.OpenAppendix(r, size-stream.Size(), size); err == nil {
			t.Fatal("a stream may reach into the database")
		}
	}
}
