package past

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/member/machine"
	"pando/raft/wal"
)

// An extract takes the place of retired segments that are mostly v3 requests, which a replay would
// skip. It is a file of a journal, and stands for the committed entries from its first item to its
// last. Of entries in a row that leave the tree alone it has only the last, without data. An item is
//
//	8 bytes term | 1 byte type | the entry's data
const entryHead = 9

// maxExtracted bounds what is taken from one segment. With more, the segment stays as it is.
const maxExtracted = 4 << 20

func (p *Past) extracts() *journal { return &journal{fs: p.o.FS, dir: p.dir, suffix: ".entries"} }

// entriesOf has the entries of an extract, as far as they can be read.
func (p *Past) entriesOf(extract file) iter.Seq[wal.Entry] {
	return func(yield func(wal.Entry) bool) {
		for it := range p.extracts().read(extract) {
			if len(it.data) < entryHead || !yield(wal.Entry{
				Index: it.index, Term: binary.LittleEndian.Uint64(it.data), Type: it.data[entryHead-1],
				Data: append([]byte(nil), it.data[entryHead:]...),
			}) {
				return
			}
		}
	}
}

// extractor belongs to Run.
type extractor struct {
	next uint64 // the segments that begin before this index have had their turn
}

// extractAll replaces the segments that were retired since the last call, where that saves room.
func (x *extractor) extractAll(ctx context.Context, p *Past) {
	for ctx.Err() == nil && p.member.View().V3 {
		all, due := p.stock().segments, -1
		for i, f := range all {
			if f.extract { // a journal grows only at its end
				due = -1
			} else if due < 0 && f.index >= x.next && p.retired(f) && i+1 < len(all) {
				due = i
			}
		}
		if due < 0 {
			return
		}
		x.next = all[due].index + 1
		p.member.AwaitCollection(int(all[due].size)) // the entries of a whole segment become garbage
		p.warn(p.extract(all, due))
	}
}

// extract removes a segment once its extract is durable. It leaves one alone that has a gap, or whose
// neighbours cannot be read without it: a new leader may have replaced entries across their border.
func (p *Past) extract(all []file, i int) error {
	segment, last := all[i], all[i+1].index-1
	if lastUpTo(all, last) != i || i > 0 && all[i-1].index > segment.index {
		return nil
	}
	items := p.usefulEntries(max(segment.index, 1), last, min(segment.size/2, maxExtracted))
	if items == nil {
		return nil
	}
	if i > 0 && !all[i-1].extract {
		border := wal.Position{Index: segment.index - 1, Term: binary.LittleEndian.Uint64(items[0].data)}
		if p.readSegments(all[i-1:i], wal.Position{Index: border.Index - 1}, border, func(wal.Entry) error { return nil }) != nil {
			return nil
		}
	}
	j := p.extracts()
	if j.open(); i == 0 || !all[i-1].extract || j.last+1 < segment.index {
		_ = j.close() // nothing was written
		j.last = 0
	}
	if err := errors.Join(j.add(items), j.close()); err != nil {
		return err
	}
	return p.o.FS.Remove(segment.path())
}

// usefulEntries returns the items for a stretch of the log, or nil if they cannot be read or take
// more than so many bytes.
func (p *Past) usefulEntries(first, last uint64, room int64) (items []item) {
	v := p.member.View()
	p.flush() // the journal has the records up to v
	recordOf, stop := p.recordsFrom(first)
	defer stop()
	add := func(e wal.Entry) {
		data := append(binary.LittleEndian.AppendUint64(nil, e.Term), e.Type)
		items = append(items, item{e.Index, append(data, e.Data...)})
		room -= int64(frameHead + entryHead + len(e.Data))
	}
	var skipped wal.Entry
	err := p.readLog(wal.Position{Index: first - 1}, wal.Position{Index: v.RaftIndex, Term: v.RaftTerm}, func(e wal.Entry) error {
		if raftpb.EntryType(e.Type) == raftpb.EntryNormal && machine.NeedsRecord(e.Data) && recordOf(e.Index) == nil {
			if e.Data = nil; e.Index != first && e.Index != last {
				skipped = e
				return nil
			}
		} else if skipped.Index > 0 && skipped.Index == e.Index-1 {
			add(skipped) // a milestone may name the state before e
		}
		if add(e); room < 0 || e.Index == last {
			return errFound
		}
		return nil
	})
	if !errors.Is(err, errFound) || room < 0 {
		return nil
	}
	return items
}
