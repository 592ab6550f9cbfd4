package boltfile

// HasCycle reports whether a page below a root page leads back to itself. bbolt would follow it until
// memory runs out. Other damage is skipped, and of pages with records only the header is read.
func HasCycle(data []byte, pageSize int, root uint64) bool {
	s := cycleSearch{data, uint64(pageSize), map[uint64]bool{}}
	return s.from(root, true)
}

type cycleSearch struct {
	data     []byte
	pageSize uint64
	onPath   map[uint64]bool // false for pages that have been left
}

func (s *cycleSearch) from(id uint64, hasBuckets bool) (found bool) {
	defer catchDamage(new(error))
	p := page(s.data[id*s.pageSize:])
	if p.id() != id || p.kind() == leafPage && !hasBuckets || !p.belongsAt(0) {
		return false
	}
	if onPath, seen := s.onPath[id]; seen {
		return onPath
	}
	s.onPath[id] = true
	defer func() { s.onPath[id] = false }()
	for i := 0; i < p.count() && !found; i++ {
		if e := p.element(i); p.kind() == branchPage {
			found = s.from(e.child, hasBuckets)
		} else if root, _ := openBucket(e.value); root != 0 {
			found = s.from(root, false)
		}
	}
	return found
}
