package rounds

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pando/snapshot"
)

// oneImage is a member and its only image.
type oneImage struct {
	Member
	open, outgrown atomic.Bool
}

func (m *oneImage) Image() (snapshot.Backup, error) {
	m.open.Store(true)
	return m, nil
}

func (m *oneImage) Index() uint64  { return 1 }
func (m *oneImage) Size() int64    { return 1 }
func (m *oneImage) Outgrown() bool { return m.outgrown.Load() }

func (m *oneImage) Halves() snapshot.Whole { return snapshot.Whole{} }

func (m *oneImage) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write([]byte{0})
	return int64(n), err
}

func (m *oneImage) Close() error {
	m.open.Store(false)
	return nil
}

func TestAnImageThatIsNotReadIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &oneImage{}
		image, _, err := NewSource(m, nil).OpenImage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer image.Close()
		m.outgrown.Store(true)
		<-time.After(watchEvery)
		if synctest.Wait(); m.open.Load() {
			t.Error("the image is still open")
		}
		if _, err := io.ReadAll(image); !errors.Is(err, errOutgrown) {
			t.Errorf("reading it: %v", err)
		}
	})
}
