package eventhistory

import (
	"hash/maphash"
	"math/bits"
)

const (
	// eventsPerBlock is the usual window.block.
	eventsPerBlock = 256
	// blocksPerFilter is the number of bits in a blockSet.
	blocksPerFilter = 64
	// filterBits gives one false hit in a thousand if each event of a block has three new paths.
	filterBits = 64 * eventsPerBlock
	// maxHashed bounds the work for one path. Paths that differ only later look the same.
	maxHashed = 512
)

// blockSet has a bit for each block of a filter.
type blockSet = uint64

// filter holds the Bloom filters of the paths in consecutive blocks of events. They are interleaved,
// so that one lookup answers for all blocks. The first search of a block adds it: writes pay nothing.
type filter struct {
	bits     [filterBits]blockSet
	added    blockSet
	removals bool // there is a path asRemoved
}

// A path is hashed with the seed of its role in an event.
var asKey, asAncestor, asRemoved = maphash.MakeSeed(), maphash.MakeSeed(), maphash.MakeSeed()

// skippable returns how many of a watcher's next events are in whole blocks that have nothing for
// it. added says that it had to add the first block to its filter instead.
func (w *window) skippable(by *Watcher) (events uint64, added bool) {
	index := by.from
	if !w.beginsBlock(index) || index < w.oldest || w.last-index < w.block-1 {
		return 0, false
	}
	start := w.filterStart(index)
	if w.filters[start] == nil {
		w.filters[start] = new(filter)
	}
	f, place := w.filters[start], (index-start)/w.block
	if block := blockSet(1) << place; f.added&block == 0 {
		for i := range w.block {
			f.addEvent(block, w.at(index+i))
		}
		f.added |= block
		return 0, true
	}
	without := (f.added &^ f.mayMatch(by)) >> place
	return uint64(bits.TrailingZeros64(^without)) * w.block, false
}

func (f *filter) addEvent(block blockSet, s *slot) {
	if s.event.Refresh {
		return
	}
	key := s.event.Node.Key
	f.add(block, asKey, key)
	eachAncestor(key, func(dir string) { f.add(block, asAncestor, dir) })
	if s.event.removesDirectory() || len(s.removed) > 0 {
		f.removals = true
		f.add(block, asRemoved, key)
	}
}

// mayMatch leaves out an added block only if slot.matches is false for all of its events.
func (f *filter) mayMatch(w *Watcher) (blocks blockSet) {
	w.each(func(p *place) {
		blocks |= f.having(asKey, p.path)
		if p.recursive {
			blocks |= f.having(asAncestor, p.path)
		}
		if f.removals {
			eachAncestor(p.path, func(dir string) { blocks |= f.having(asRemoved, dir) })
		}
	})
	return blocks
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

func (f *filter) add(block blockSet, role maphash.Seed, path string) {
	for _, bit := range bitsOf(role, path) {
		f.bits[bit] |= block
	}
}

func (f *filter) having(role maphash.Seed, path string) blockSet {
	blocks := f.added
	for _, bit := range bitsOf(role, path) {
		blocks &= f.bits[bit]
	}
	return blocks
}
