package audit

import (
	"slices"
	"strings"
	"time"
)

const (
	// pageBytes and pageSpans keep a page below the 64 KiB that one member may answer another.
	pageBytes = 32 << 10
	pageSpans = 48
	// pageReading is how many bytes of one track are searched for a page, so that it comes soon.
	pageReading = 8 << 20
)

// Query says which records are wanted.
type Query struct {
	// Keys is KeyV2 or KeyV3. With 0 all records are wanted, except copies.
	Keys      Flags
	Key       string
	Recursive bool      // also the keys below Key
	Since     time.Time // zero: from the beginning
	Refused   *bool     // true: only refusals; false: all other records; nil: both
}

// filter is a Query as members send it.
type filter struct {
	Keys      Flags  `json:"keys"`
	Key       []byte `json:"key"`
	Recursive bool   `json:"recursive"`
	Since     int64  `json:"since"`
	Refused   *bool  `json:"refused,omitempty"`
}

// wantsKind reports whether the filter wants refusals, if r is a refusal, and otherwise changes.
func (f *filter) wantsKind(r *Record) bool { return f.Refused == nil || *f.Refused == r.is(Refusal) }

// noEnd is the end of a v3 range that goes to the last key.
const noEnd = "\x00"

// matcher returns a function that reports whether a record is about the keys of the filter.
func (f *filter) matcher() func(*Record) bool {
	key := string(f.Key)
	// The keys below are those from prefix up to end. In v3, too, "/" is the directory of all keys.
	prefix := strings.TrimSuffix(key, "/") + "/"
	end := prefix[:len(prefix)-1] + "0"
	if key == "/" {
		prefix, end = "", ""
	}
	return func(r *Record) bool {
		switch {
		case !f.wantsKind(r):
			return false
		case f.Keys == 0:
			return !r.is(Copy)
		case !r.is(f.Keys):
			return false
		case r.is(Refusal) && r.Count > 0: // a flood may have been about any key
			return true
		case r.Key == key, f.Recursive && strings.HasPrefix(r.Key, prefix):
			return true
		case r.is(Refusal) && !r.is(Subtree): // a refused listing is not about each key in it
			return false
		case r.End != "":
			reaches := func(k string) bool { return r.End == noEnd || k < r.End || r.is(truncated) && k == r.End }
			return r.Key <= key && reaches(key) || f.Recursive && r.Key < end && reaches(prefix)
		}
		return r.is(Subtree) && strings.HasPrefix(key, strings.TrimSuffix(r.Key, "/")+"/")
	}
}

// page is what one member knows about the positions from where it was asked up to Reached.
type page struct {
	Records []byte   `json:"records"` // that match, in order
	Spans   []span   `json:"spans"`   // in which it has recorded all changes
	Reached Position `json:"reached"`
	// Old is a position that the member passed before filter.Since.
	Old Position `json:"old"`
	// Lossy says that it has lost records whose absence no span shows.
	Lossy bool `json:"lossy"`
	// Forgot is the time before which such records have given way to newer ones, or 0.
	Forgot int64 `json:"forgot,omitempty"`
}

// search is the making of a page.
type search struct {
	page
	after   Position
	since   int64
	matches func(*Record) bool
	found   []found
}

type found struct {
	Position
	encoded string
}

// page returns the first records after one position, up to another at most. Any goroutine may call it.
func (l *Log) page(f filter, after, upTo Position) page {
	s := &search{page: page{Reached: upTo}, after: after, since: f.Since, matches: f.matcher()}
	for track := range tracks {
		unwritten, dropped := l.unwritten(track)
		damaged := s.track(track, l.tracks[track].files, unwritten)
		s.Lossy = s.Lossy || track != changes && (dropped || damaged)
		if after == endOf(0) && (track == refusals || track == management && f.Keys == 0) {
			s.Forgot = max(s.Forgot, l.tracks[track].files.forgot(l.Now()))
		}
	}
	slices.SortStableFunc(s.found, func(a, b found) int { return a.compare(b.Position) })
	for _, r := range s.found {
		if len(s.Records) >= pageBytes {
			s.Reached = earlier(s.Reached, r.previous())
		}
		if s.Reached.before(r.Position) {
			break
		}
		s.Records = append(s.Records, r.encoded...)
	}
	return s.page
}

// unwritten returns the blocks of a track that may be in no file yet.
func (l *Log) unwritten(track int) (blocks []block, dropped bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recordFloods()
	ln := &l.tracks[track]
	return append(slices.Clone(ln.queue), ln.openBlock(l.end(track))), ln.dropped > 0
}

// track searches the files of a track and then its other blocks, until the page is full.
func (s *search) track(track int, f *files, unwritten []block) (damaged bool) {
	cursor := trackSearch{search: s, covers: track == changes, last: s.after}
	all, read := f.list(), int64(0)
	for i, each := range all {
		if i+1 < len(all) && !s.after.before(all[i+1].from) {
			continue
		}
		if read >= pageReading && s.after.before(each.from) {
			s.Reached = earlier(s.Reached, each.from)
		}
		if !each.from.before(s.Reached) {
			break
		}
		bad := f.read(each, s.after, func(blocks []block) bool {
			cursor.blocks(blocks)
			return blocks[len(blocks)-1].To.before(s.Reached)
		})
		damaged, read = damaged || bad, read+each.size
	}
	cursor.blocks(unwritten)
	return damaged
}

// trackSearch is the part of a search that concerns one track.
type trackSearch struct {
	*search
	covers bool
	last   Position // up to here it has seen all: a block may be in a file and still in the queue
	bytes  int      // of what it has found
}

func (s *trackSearch) blocks(blocks []block) {
	for _, b := range blocks {
		if !s.last.before(b.To) || !b.From.before(s.Reached) || s.covers && !s.cover(b.span) {
			continue
		}
		if b.Ended >= s.since {
			eachRecord(b.records, s.record)
		} else if s.covers {
			s.Old = later(s.Old, b.To)
		}
		s.last = b.To
	}
}

// cover adds a span to the page. If the page has no room for it, the page ends before it.
func (s *trackSearch) cover(next span) bool {
	switch n := len(s.Spans); {
	case n > 0 && !s.Spans[n-1].To.before(next.From):
		s.Spans[n-1].To, s.Spans[n-1].Ended = next.To, next.Ended
	case n == pageSpans:
		s.Reached = next.From
		return false
	default:
		s.Spans = append(s.Spans, next)
	}
	return true
}

func (s *trackSearch) record(r *Record, encoded string) (more bool) {
	switch {
	case s.Reached.before(r.Position):
		return false
	case r.Time < s.since:
		if s.covers {
			s.Old = later(s.Old, r.Position)
		}
	case s.last.before(r.Position) && s.matches(r):
		s.found = append(s.found, found{r.Position, strings.Clone(encoded)})
		if s.bytes += len(encoded); s.bytes >= pageBytes {
			s.Reached = r.Position
		}
	}
	return true
}
