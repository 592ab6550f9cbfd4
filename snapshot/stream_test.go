package snapshot

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"testing"

	"pando/internal/host/fsys"
	"pando/test/harness/seeds"
)

// random is a payload of so many bytes.
type random struct {
	seed uint64
	size int
}

func (r random) WriteTo(w io.Writer) (int64, error) {
	b := make([]byte, r.size)
	rng := rand.New(rand.NewPCG(r.seed, 0))
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return io.Copy(w, bytes.NewReader(b))
}

// TestStream: what is sent is a whole snapshot of the announced length, and any other byte in it is noticed.
func TestStream(t *testing.T) {
	rng := seeds.Rand(t)
	m := Meta{Index: 300, Term: 7, Voters: []uint64{1, 1 << 60}}
	for _, size := range []int{0, 1, 4096, 64 << 10, 64<<10 + 1, 300_000} {
		p := random{uint64(size), size}
		s, err := NewStream(m, p)
		if err != nil {
			t.Fatal(err)
		}
		var sent, want, got bytes.Buffer
		if n, err := s.WriteTo(&sent); err != nil || n != s.Size() || n != int64(sent.Len()) {
			t.Fatalf("%d bytes: sent %d of %d, %d arrived: %v", size, n, s.Size(), sent.Len(), err)
		}
		_, _ = p.WriteTo(&want) // to memory
		found, err := Verify(bytes.NewReader(sent.Bytes()), s.Size(), func(r io.Reader) error {
			_, err := io.Copy(&got, r)
			return err
		})
		if err != nil || found.Meta.Index != m.Index || found.Meta.Term != m.Term || len(found.Meta.Voters) != 2 || !bytes.Equal(got.Bytes(), want.Bytes()) {
			t.Errorf("%d bytes: %v, %+v, payload equal: %t", size, err, found, bytes.Equal(got.Bytes(), want.Bytes()))
		}
		spoilt := sent.Bytes()
		spoilt[rng.IntN(len(spoilt))] ^= 1 << rng.IntN(8)
		if found, err := Verify(bytes.NewReader(spoilt), s.Size(), nil); err == nil {
			t.Errorf("%d bytes: a turned bit was not noticed: %+v", size, found)
		}
	}
}

// pages is a Database.
type pages struct{ random }

func (p pages) Size() int64 { return int64(p.size) }
func (pages) Close() error  { return nil }

// TestWhole: a database that is sent with a snapshot arrives, in a file of its own, and any other byte in it is noticed. It is sent
// the same from memory and from files.
func TestWhole(t *testing.T) {
	m, p, db := Meta{Index: 300, Term: 7, Voters: []uint64{1}}, random{1, 5000}, pages{random{2, 300_000}}
	s, err := NewStream(m, p)
	if err != nil {
		t.Fatal(err)
	}
	all := &Whole{Stream: s, Database: db}
	var sent, want, got bytes.Buffer
	if n, err := all.WriteTo(&sent); err != nil || n != all.Size() || n != int64(sent.Len()) {
		t.Fatalf("sent %d of %d, %d arrived: %v", n, all.Size(), sent.Len(), err)
	}
	_, _ = db.WriteTo(&want) // to memory
	if found, err := Verify(bytes.NewReader(sent.Bytes()), all.Size(), nil); err != nil || found.Database != db.Size() {
		t.Errorf("%+v, %v", found, err)
	}

	dir := t.TempDir()
	r, err := Receive(fsys.OS, dir, bytes.NewReader(sent.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.Name(), r.Discard()); err != nil {
		t.Fatal(err)
	}
	arrived, err := os.ReadFile(r.Database())
	if err != nil || !bytes.Equal(arrived, want.Bytes()) {
		t.Errorf("the database has %d bytes instead of %d: %v", len(arrived), want.Len(), err)
	}
	file := r.File()
	file.Database = true
	again, size, err := OpenWhole(fsys.OS, file)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if n, err := io.Copy(&got, again); err != nil || n != size || !bytes.Equal(got.Bytes(), sent.Bytes()) {
		t.Errorf("from files %d of %d bytes, %v", n, size, err)
	}

	for _, at := range []int{int(s.Size()), int(s.Size()) + 100, sent.Len() - 1} {
		spoilt := bytes.Clone(sent.Bytes())
		spoilt[at] ^= 1
		if _, err := Verify(bytes.NewReader(spoilt), int64(len(spoilt)), nil); err == nil {
			t.Errorf("a turned bit in byte %d was not noticed", at)
		}
		empty := t.TempDir()
		if r, err := Receive(fsys.OS, empty, bytes.NewReader(spoilt)); err == nil {
			t.Errorf("a turned bit in byte %d was received: %+v", at, r)
		}
		if left, err := os.ReadDir(empty); err != nil || len(left) > 0 {
			t.Errorf("the refusal of byte %d has left %v: %v", at, left, err)
		}
	}
	if _, err := Verify(bytes.NewReader(sent.Bytes()[:sent.Len()-3]), all.Size()-3, nil); err == nil {
		t.Error("a short file was not noticed")
	}
}
