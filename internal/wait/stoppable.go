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
