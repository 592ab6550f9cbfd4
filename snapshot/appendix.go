package snapshot

import (
	"bytes"
	"encoding/binary"
	"io"
)

// An appendix carries a Stream behind the pages of a bbolt database, where etcd's tools ignore it:
//
//	appendix = the mark, repeated; stream; size of the stream (8 bytes, big-endian)
//
// Its size is a multiple of Sector, because those tools find a file's hash by that rule. They also
// write new pages directly behind the database, and may change the file's length. The marks keep those
// pages off the stream, and one of the marks still follows the database afterwards. In an
// optional appendix, optionalMark follows each mark.
const (
	// Sector divides the size of a database, with or without an appendix.
	Sector = 512

	mark         = "pando:v2 follows" // twice its length divides Sector
	optionalMark = " (not essential)" // as long as mark
	minMarks     = 256 << 10          // bytes
	sizeBytes    = 8
)

// Appendix is a Stream in the form that follows a database.
type Appendix struct {
	Stream *Stream
	// Optional says that the database may be served without the Stream: no key is lost, and no API opens.
	Optional bool
}

// Size is how many bytes WriteTo writes.
func (a Appendix) Size() int64 {
	sectors := (minMarks + a.Stream.Size() + sizeBytes + Sector - 1) / Sector
	return sectors * Sector
}

// WriteTo writes the appendix.
func (a Appendix) WriteTo(w io.Writer) (int64, error) {
	written := &counter{}
	to := io.MultiWriter(w, written)
	pattern := mark
	if a.Optional {
		pattern += optionalMark
	}
	marks := bytes.Repeat([]byte(pattern), (minMarks+Sector)/len(pattern))
	_, err := to.Write(marks[:a.Size()-a.Stream.Size()-sizeBytes])
	if err == nil {
		_, err = a.Stream.WriteTo(to)
	}
	if err == nil {
		_, err = to.Write(binary.BigEndian.AppendUint64(nil, uint64(a.Stream.Size())))
	}
	return written.n, err
}

// HasAppendix reports whether an appendix, or a rest of one, follows the database that ends at that
// offset. It reads nothing of the database, in which a client's value could look like an appendix.
func HasAppendix(file io.ReaderAt, databaseEnd int64) (bool, error) {
	return hasAt(file, databaseEnd, mark)
}

// HasEssentialAppendix is HasAppendix for an appendix that is not optional.
func HasEssentialAppendix(file io.ReaderAt, databaseEnd int64) (bool, error) {
	return hasAt(file, databaseEnd, mark+mark)
}

func hasAt(file io.ReaderAt, offset int64, text string) (bool, error) {
	found := make([]byte, len(text))
	if _, err := file.ReadAt(found, offset); err != nil && err != io.EOF {
		return false, err
	}
	return string(found) == text, nil
}

// OpenAppendix returns the unverified stream of the appendix that lies between two offsets.
func OpenAppendix(file io.ReaderAt, databaseEnd, end int64) (*io.SectionReader, error) {
	streamEnd, trailer := end-sizeBytes, make([]byte, sizeBytes)
	if _, err := file.ReadAt(trailer, streamEnd); err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint64(trailer))
	if size <= 0 || size > streamEnd-databaseEnd {
		return nil, broken("its v2 half has an impossible length")
	}
	return io.NewSectionReader(file, streamEnd-size, size), nil
}
