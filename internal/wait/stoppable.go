package wait

import "io"

// Stoppable is content whose writing fails with Err once Stop is closed, so that nobody has to wait
// for the rest of it.
type Stoppable struct {
	Content io.WriterTo
	Stop    <-chan struct{}
	Err     error
}

// WriteTo implements io.WriterTo.
func (s Stoppable) WriteTo(w io.Writer) (int64, error) {
	return s.Content.WriteTo(stoppableWriter{s, w})
}

type stoppableWriter struct {
	of Stoppable
	to io.Writer
}

func (w stoppableWriter) Write(p []byte) (int, error) {
	if Closed(w.of.Stop) {
		return 0, w.of.Err
	}
	return w.to.Write(p)
}

// Checked returns a reader that calls check before each Read, and fails with the error of check. With
// the method Err of a context, long reading ends with that context.
func Checked(r io.Reader, check func() error) io.Reader { return checkedReader{r, check} }

type checkedReader struct {
	from  io.Reader
	check func() error
}

func (r checkedReader) Read(p []byte) (int, error) {
	if err := r.check(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}
