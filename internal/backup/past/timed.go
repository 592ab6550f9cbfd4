package past

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"pando/internal/member/machine"
	"pando/internal/v3db"
	"pando/store"
)

// A key of a shared directory shows its lease only in v3, and its TTL only in v2. An undo through
// the other API would bring it back for ever.

// noteLeases follows a v3 entry that has changed the tree.
func (r *replay) noteLeases(entry []byte) {
	for _, put := range v3db.Puts(entry) {
		key := string(put.Key)
		n, _ := r.View.Lookup(store.KeysPrefix + key)
		_, had := r.leased[key]
		if n != nil && (put.Lease != 0 || put.IgnoreLease && had) {
			r.leased[key] = n.Modified()
		}
	}
}

// noteTTL follows an entry between the wanted state and the next milestone.
func (r *replay) noteTTL(entry []byte) {
	e, _ := machine.Decode(entry) // a change of the members gives no TTL
	index := r.store.View().Index
	for _, c := range slices.Backward(append([]*store.Command{&e.Command}, slices.Collect(e.Ops.Writes)...)) {
		if c.Expiration != 0 && r.machine.Sharing().Published().MayChange(c) {
			key := strings.TrimPrefix(path.Clean(c.Path), store.KeysPrefix)
			if c.Method == store.MethodPost {
				key = fmt.Sprintf("%s/%020d", key, index)
			}
			r.expiring = append(r.expiring, strings.Clone(key))
		}
		index--
	}
}

// Leased returns the keys at and below a clean key that have a lease in v3, sorted.
func (p *Past) Leased(ctx context.Context, s *State, key string) ([]string, error) {
	var timed []string
	modified := func(key string) uint64 {
		if n, _ := s.View.Lookup(store.KeysPrefix + key); n != nil {
			return n.Modified()
		}
		return 0
	}
	for _, dir := range SharesAt(s.View, key) {
		from, end := dir+"/", dir+"0"
		if strings.HasPrefix(key, from) { // a mirror asks for each key, so the rest of the share is not read
			from, end = key, key+"0"
		}
		leased, err := p.member.Database().Leased(ctx, from, end, int64(s.revision))
		if err != nil {
			return nil, err
		}
		// What was written after that revision, the replay has seen.
		rewritten := func(k string) bool { return s.marked > 0 && modified(k) > s.marked }
		timed = append(timed, slices.DeleteFunc(leased, rewritten)...)
	}
	for k, index := range s.leased {
		if modified(k) == index {
			timed = append(timed, k)
		}
	}
	timed = slices.DeleteFunc(timed, func(k string) bool { return !within(k, key) })
	slices.Sort(timed)
	return slices.Compact(timed), nil
}

// ExpiresAbove reports whether a directory above a clean key has a TTL.
func (s *State) ExpiresAbove(key string) bool {
	n, _ := s.View.Lookup(store.KeysPrefix)
	for name := range strings.SplitSeq(strings.TrimPrefix(key, "/"), "/") {
		if n.Expiration() != 0 {
			return true
		}
		if n = n.Child(name); n == nil {
			break
		}
	}
	return false
}

// Expiring returns the shared keys at and below a clean key that got a TTL between a State of
// AtRevision and the first one that is known to be no earlier than the revision.
func (s *State) Expiring(key string) []string {
	return slices.DeleteFunc(slices.Clone(s.expiring), func(k string) bool { return !within(k, key) })
}

// EverShared reports whether a directory may have been shared in a state that is within reach. The
// beginning and the end of a share have a record, and the newest file of records is always kept.
func (p *Past) EverShared() bool { return len(p.records.files()) > 0 }

// SharesAt returns the shared directories that a clean key lies in or has below it.
func SharesAt(v *store.View, key string) []string {
	return slices.DeleteFunc(slices.Clone(v.Shares), func(dir string) bool { return !within(dir, key) && !within(key, dir) })
}

func within(key, dir string) bool {
	rest, ok := strings.CutPrefix(key, strings.TrimSuffix(dir, "/"))
	return ok && (rest == "" || rest[0] == '/')
}
