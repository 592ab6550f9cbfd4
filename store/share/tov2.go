package share

import (
	"pando/store"
	"pando/tree"
)

// FromV3 does on the v2 side what a v3 transaction did. expired says that it ended a lease. The
// record is for Again; it is nil if the v2 side is unchanged.
func (s *Sharing) FromV3(index, term uint64, writes []Write, expired bool) (record []byte) {
	r := &recorder{Sharing: s, index: index, term: term}
	var shared []Write
	for _, w := range writes {
		p := s.store.Pending()
		if compared(p, w.Key) && !s.hasValue(w) {
			r.do(progress(p.Dir, p.Phase, w.Key))
		}
		if _, ok := followed(p, w); ok && s.has(w.Key) {
			shared = append(shared, w)
		}
	}
	r.follow(shared, expired)
	return r.record
}

// node returns what the v2 side has at a key, or nil.
func (s *Sharing) node(key string) *tree.Node {
	root, _ := s.store.Applied()
	if n, reached := root.Lookup(inKeys(key)); reached == len(inKeys(key)) {
		return n
	}
	return nil
}

// hasValue reports whether a write puts what the v2 side has already.
func (s *Sharing) hasValue(w Write) bool {
	if w.Delete || invalidInV2(w.Key, "") != "" {
		return false
	}
	n := s.node(w.Key)
	return n != nil && !n.Dir() && n.Value() == w.Value
}

// follow carries out writes of single keys, the deletions first. A directory gives way to a file.
func (r *recorder) follow(writes []Write, expired bool) {
	for _, w := range writes {
		if w.Delete && expired {
			r.do(store.Command{Method: store.MethodPando, Path: inKeys(w.Key), Val: valueExpire})
		} else if w.Delete {
			r.do(store.Command{Method: store.MethodDelete, Path: inKeys(w.Key)})
		}
	}
	for _, w := range writes {
		if w.Delete {
			continue
		}
		if n := r.node(w.Key); n != nil && n.Dir() {
			r.do(store.Command{Method: store.MethodDelete, Path: inKeys(w.Key), Dir: true, Recursive: true})
		}
		r.do(store.Command{Method: store.MethodPut, Path: inKeys(w.Key), Val: w.Value})
	}
}
