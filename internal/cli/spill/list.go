package spill

import (
	"bufio"
	"encoding/binary"
	"io"
	"iter"
	"slices"
	"strings"
)

// List sorts items by a rank that each one is given. The zero value is empty.
type List struct {
	Count int

	unsorted []record
	bytes    int                 // of unsorted
	runs     []*io.SectionReader // parts of buffer, each of which is sorted
	buffer   Buffer
}

// record is an item as it is stored. Each field follows its length.
type record struct {
	rank string
	item []byte
}

const recordOverhead = 64

// Rank sorts as the number does.
func Rank(n int) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n)^1<<63)) }

// Add copies an item into the list.
func (l *List) Add(rank string, it Item) {
	r := record{rank, it.encode()}
	l.Count, l.unsorted = l.Count+1, append(l.unsorted, r)
	if l.bytes += len(rank) + len(r.item) + recordOverhead; l.bytes >= inMemory {
		l.endRun()
	}
}

func (l *List) endRun() {
	slices.SortFunc(l.unsorted, func(a, b record) int { return strings.Compare(a.rank, b.rank) })
	begin, data := l.buffer.Size(), []byte(nil)
	for _, r := range l.unsorted {
		data = appendText(appendText(data[:0], r.rank), r.item)
		_, _ = l.buffer.Write(data) // it never fails
	}
	l.runs, l.unsorted, l.bytes = append(l.runs, l.buffer.From(begin)), nil, 0
}

// Sorted is called after the last Add. Its stream can be read more than once. That takes a thousandth
// of the list's size in memory.
func (l *List) Sorted() iter.Seq2[Item, error] {
	l.endRun()
	return func(yield func(Item, error) bool) {
		var m merger
		var err error
		for i := 0; i < len(l.runs) && err == nil; i++ {
			err = m.enter(bufio.NewReaderSize(io.NewSectionReader(l.runs[i], 0, l.runs[i].Size()), inMemory>>10))
		}
		for err == nil && len(m) > 0 {
			var item []byte
			if item, err = m.next(); err == nil && !yield(decode(item), nil) {
				return
			}
		}
		if err != nil {
			yield(Item{}, err)
		}
	}
}

// merger has the runs that have not ended. The one with the lowest rank is last.
type merger []head

// head is a run that has been read up to its next item.
type head struct {
	rank []byte
	run  *bufio.Reader
}

func (m *merger) enter(run *bufio.Reader) error {
	rank, err := readText(run)
	if err == io.EOF {
		return nil
	}
	i, _ := slices.BinarySearchFunc(*m, rank, func(h head, rank []byte) int { return slices.Compare(rank, h.rank) })
	*m = slices.Insert(*m, i, head{rank, run})
	return err
}

func (m *merger) next() (item []byte, err error) {
	run := (*m)[len(*m)-1].run
	*m = (*m)[:len(*m)-1]
	if item, err = readText(run); err != nil {
		return nil, err
	}
	return item, m.enter(run)
}

func appendText[T string | []byte](to []byte, text T) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

func readText(from *bufio.Reader) ([]byte, error) {
	size, err := binary.ReadUvarint(from)
	if err != nil {
		return nil, err
	}
	text := make([]byte, size)
	_, err = io.ReadFull(from, text)
	return text, err
}
