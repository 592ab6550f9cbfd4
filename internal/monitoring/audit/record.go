package audit

import (
	"cmp"
	"encoding/binary"
	"math"

	"pando/internal/security/traffic"
)

// Position orders records. Those of a log entry are numbered from 1. A refusal follows the last entry
// that its member had applied, and has its time in place of a number.
type Position struct {
	Entry uint64 `json:"e"` // a log index
	Seq   uint64 `json:"s"`
}

// endOf is the position after all that belongs to an entry.
func endOf(entry uint64) Position { return Position{entry, math.MaxUint64} }

func (p Position) compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Entry, q.Entry), cmp.Compare(p.Seq, q.Seq))
}

func (p Position) before(q Position) bool { return p.compare(q) < 0 }

// previous is the last position before that of a record.
func (p Position) previous() Position { return Position{p.Entry, p.Seq - 1} }

func earlier(p, q Position) Position {
	if p.before(q) {
		return p
	}
	return q
}

func later(p, q Position) Position {
	if p.before(q) {
		return q
	}
	return p
}

// Flags say what a record is about. Their values are stored.
type Flags uint16

// The flags of a Record.
const (
	KeyV2     Flags = 1 << iota // Key is a key of the v2 API
	KeyV3                       // Key is a key of the v3 API; with neither, it names a user, a role, a member or a share
	ThroughV3                   // the request came through the v3 API
	Subtree                     // what is below a v2 key is deleted with it; in a refusal, also a v3 range
	Copy                        // a share repeats a change in the other API's keys
	Renewal                     // only a TTL begins anew
	Refusal                     // the request was not allowed
	Known                       // the recording member knows the client, or that there was none
	OfMember                    // the membership changes, and the entry does not say who proposed that
	truncated                   // Key or End was longer than maxKey
)

// maxKey and maxText bound the strings of a record, in bytes.
const (
	maxKey  = 2048
	maxText = 256
)

// Record is one change, or one refused request.
type Record struct {
	Position
	Time   int64 // in nanoseconds since 1970
	Flags  Flags
	Origin uint16 // the low bits of the ID of the member that proposed the entry
	Index  uint64 // v2's index or v3's revision, as Flags says
	Count  uint64 // keys that a range has lost, or the refusals of a flood
	Action string
	Key    string
	End    string // of a v3 range
	Detail string

	User, Address, ForwardedFor string
}

// SetClient says who has sent the request.
func (r *Record) SetClient(c *traffic.Client) {
	r.Flags |= Known
	r.User, r.Address, r.ForwardedFor = c.User, c.Address, c.ForwardedFor
}

func (r *Record) is(f Flags) bool { return r.Flags&f != 0 }

func cut(text string, most int) string { return text[:min(len(text), most)] }

// appendTo appends the length of the record's encoding in two bytes, its numbers, and each string
// after its length. A later version may add fields at the end.
func (r *Record) appendTo(b []byte) []byte {
	flags := r.Flags
	if len(r.Key) > maxKey || len(r.End) > maxKey {
		flags |= truncated
	}
	start := len(b)
	b = binary.LittleEndian.AppendUint64(append(b, 0, 0), uint64(r.Time))
	for _, n := range [...]uint64{r.Entry, r.Seq, uint64(flags), uint64(r.Origin), r.Index, r.Count} {
		b = binary.AppendUvarint(b, n)
	}
	b = appendText(appendText(b, r.Key, maxKey), r.End, maxKey)
	for _, text := range [...]string{r.Action, r.Detail, r.User, r.Address, r.ForwardedFor} {
		b = appendText(b, text, maxText)
	}
	binary.LittleEndian.PutUint16(b[start:], uint16(len(b)-start-2))
	return b
}

func appendText(b []byte, text string, most int) []byte {
	text = cut(text, most)
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// decoder reads encoded fields. Once one is incomplete, all are zero and broken is set.
type decoder struct {
	rest   string
	broken bool
}

func (d *decoder) take(n uint64) string {
	if n > uint64(len(d.rest)) {
		d.rest, d.broken = "", true
		return ""
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}

// fixed reads a little-endian number of so many bytes.
func (d *decoder) fixed(size uint64) uint64 {
	var b [8]byte
	copy(b[:], d.take(size))
	return binary.LittleEndian.Uint64(b[:])
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint([]byte(cut(d.rest, binary.MaxVarintLen64)))
	if size <= 0 {
		d.rest, d.broken = "", true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) text() string { return d.take(d.number()) }

// eachRecord decodes records until visit returns false or one is malformed. visit also gets the
// encoding of each. Their strings are parts of data, and the Record is used again.
func eachRecord(data string, visit func(r *Record, encoded string) bool) {
	var r Record
	for all := (decoder{rest: data}); all.rest != ""; {
		start := all.rest
		d := decoder{rest: all.take(all.fixed(2))}
		r.Time, r.Entry, r.Seq = int64(d.fixed(8)), d.number(), d.number()
		r.Flags, r.Origin, r.Index, r.Count = Flags(d.number()), uint16(d.number()), d.number(), d.number()
		r.Key, r.End, r.Action, r.Detail = d.text(), d.text(), d.text(), d.text()
		r.User, r.Address, r.ForwardedFor = d.text(), d.text(), d.text()
		if d.broken || !visit(&r, start[:len(start)-len(all.rest)]) {
			return
		}
	}
}
