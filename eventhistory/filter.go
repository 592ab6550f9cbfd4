package eventhistory

import "hash/maphash"

const (
	// eventsPerBlock is the usual window.block.
	eventsPerBlock = 1024
	// filterBits gives one false hit in a hundred if each event of a block has three new paths.
	filterBits = 32 * eventsPerBlock
	// maxHashed bounds the work for one path. Paths that differ only later look the same.
	maxHashed = 512
)

// filter is a Bloom filter of the paths in a block of events. The first search of the block builds
// it, so writes pay nothing.
type filter struct {
	bits     [filterBits / 64]uint64
	removals bool // there is a path asRemoved
}

// A path is hashed with the seed of its role in an event.
var asKey, asAncestor, asRemoved = maphash.MakeSeed(), maphash.MakeSeed(), maphash.MakeSeed()

// filterAt returns the filter of the whole block that begins at an index, or nil if none does.
// built says that it had to be built.
func (w *window) filterAt(index uint64) (f *filter, built bool) {
	if !w.beginsBlock(index) || index < w.oldest || w.last-index < w.block-1 {
		return nil, false
	}
	if f = w.filters[index]; f != nil {
		return f, false
	}
	f = new(filter)
	for i := range w.block {
		f.addEvent(w.at(index + i))
	}
	w.filters[index] = f
	return f, true
}

func (f *filter) addEvent(s *slot) {
	if s.event.Refresh {
		return
	}
	key := s.event.Node.Key
	f.add(asKey, key)
	eachAncestor(key, func(dir string) { f.add(asAncestor, dir) })
	if s.event.removesDirectory() || len(s.removed) > 0 {
		f.removals = true
		f.add(asRemoved, key)
	}
}

// mayMatch is false only if slot.matches is false for the whole block.
func (f *filter) mayMatch(w *Watcher) (may bool) {
	w.each(func(p *place) {
		may = may || f.has(asKey, p.path) || p.recursive && f.has(asAncestor, p.path)
		if f.removals {
			eachAncestor(p.path, func(dir string) { may = may || f.has(asRemoved, dir) })
		}
	})
	return may
}

// eachAncestor visits the directories above a path. One visit stands for all beyond maxHashed.
func eachAncestor(path string, visit func(dir string)) {
	for i := range min(len(path), maxHashed+1) {
		if path[i] == '/' || i == maxHashed {
			visit(path[:max(i, 1)])
		}
	}
}

func bitsOf(role maphash.Seed, path string) [4]uint64 {
	h := maphash.String(role, path[:min(len(path), maxHashed)])
	return [...]uint64{h % filterBits, h >> 16 % filterBits, h >> 32 % filterBits, h >> 48 % filterBits}
}

func (f *filter) add(role maphash.Seed, path string) {
	for _, bit := range bitsOf(role, path) {
		f.bits[bit/64] |= 1 << (bit % 64)
	}
}

func (f *filter) has(role maphash.Seed, path string) bool {
	for _, bit := range bitsOf(role, path) {
		if f.bits[bit/64]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}
