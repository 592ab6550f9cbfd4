package audit

import (
	"encoding/binary"
	"hash/crc32"
)

// span is a part of the log: the positions after From, up to To.
type span struct {
	From Position `json:"from"`
	To   Position `json:"to"`
	// Began and Ended are when the member was there, in nanoseconds since 1970. No record in the span
	// is younger than Ended.
	Began int64 `json:"began"`
	Ended int64 `json:"ended"`
}

// block is the records of one track in a span. It never changes. In a file it is
//
//	length (4 bytes)  CRC-32C (4)  format (1)  From, To (varints)  Began, Ended (8 each)  records
//
// where length and checksum are those of all that follows them.
type block struct {
	span
	records string
}

const (
	blockFormat = 1
	// blockPrefix is the size of length and checksum, and blockOverhead the most that is not records.
	blockPrefix   = 8
	blockOverhead = blockPrefix + 1 + 4*binary.MaxVarintLen64 + 16
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (b *block) size() int { return blockOverhead + len(b.records) }

// count returns how many of the records a function accepts; nil accepts all.
func (b *block) count(accept func(*Record) bool) (n uint64) {
	eachRecord(b.records, func(r *Record, _ string) bool {
		if accept == nil || accept(r) {
			n++
		}
		return true
	})
	return n
}

func (b *block) appendTo(data []byte) []byte {
	start := len(data)
	data = append(data, 0, 0, 0, 0, 0, 0, 0, 0, blockFormat)
	for _, p := range [...]Position{b.From, b.To} {
		data = binary.AppendUvarint(binary.AppendUvarint(data, p.Entry), p.Seq+1) // endOf becomes 0
	}
	data = binary.LittleEndian.AppendUint64(data, uint64(b.Began))
	data = binary.LittleEndian.AppendUint64(data, uint64(b.Ended))
	data = append(data, b.records...)
	body := data[start+blockPrefix:]
	binary.LittleEndian.PutUint32(data[start:], uint32(len(body)))
	binary.LittleEndian.PutUint32(data[start+4:], crc32.Checksum(body, castagnoli))
	return data
}

// decodeBlocks returns the intact blocks of a part of a file, and how many bytes at its end are no
// complete block. These are no damage: the block may continue in the next part, or is being written.
func decodeBlocks(data []byte) (blocks []block, rest int, damaged bool) {
	for text := string(data); len(data) >= blockPrefix; {
		size, sum := int64(binary.LittleEndian.Uint32(data)), binary.LittleEndian.Uint32(data[4:])
		end := blockPrefix + size
		if end > int64(len(data)) {
			return blocks, len(data), damaged || size > 2*maxBlock
		}
		d := decoder{rest: text[blockPrefix:end]}
		var b block
		format := d.fixed(1)
		b.From, b.To = Position{d.number(), d.number() - 1}, Position{d.number(), d.number() - 1}
		b.Began, b.Ended, b.records = int64(d.fixed(8)), int64(d.fixed(8)), d.rest
		if format == blockFormat && !d.broken && crc32.Checksum(data[blockPrefix:end], castagnoli) == sum {
			blocks = append(blocks, b)
		} else {
			damaged = true
		}
		data, text = data[end:], text[end:]
	}
	return blocks, len(data), damaged
}
