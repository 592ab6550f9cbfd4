package snapshot

import (
	"encoding/binary"
	"io"
)

// An index note follows a database that has no appendix, so that a restore does not give out v2 indexes
// again. It is one Sector, which etcd's tools and older releases ignore:
//
//	index note = indexMark; the v2 index (8 bytes, big-endian); zeros
const indexMark = "pando:v2 index: "

// IndexNote returns the note for a v2 index.
func IndexNote(index uint64) []byte {
	note := binary.BigEndian.AppendUint64([]byte(indexMark), index)
	return append(note, make([]byte, Sector-len(note))...)
}

// NotedIndex returns the index in the note behind the database that ends at that offset, or 0 without a note.
func NotedIndex(file io.ReaderAt, databaseEnd int64) (uint64, error) {
	if has, err := hasAt(file, databaseEnd, indexMark); !has {
		return 0, err
	}
	var index uint64
	err := binary.Read(io.NewSectionReader(file, databaseEnd+int64(len(indexMark)), Sector), binary.BigEndian, &index)
	return index, err
}
