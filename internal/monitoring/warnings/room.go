package warnings

import (
	"cmp"
	"slices"
	"unique"
)

// A merge across groups loses the names of users. So a message counts as one group only if it has
// floodFactor times the entries of the largest group, as when somebody guesses names.
const floodFactor = 10

// giveWay makes room for one entry, so that frequent entries never displace rare ones. It merges
// two entries of the largest group. Only if nothing can be merged, the quietest entry is given up.
// The caller removes the entry that is returned.
func giveWay(entries []*Entry) *Entry {
	crowd := largestGroup(entries)
	if len(crowd) <= 2 { // nothing is frequent
		entries = fullestKind(entries)
		crowd = largestGroup(entries)
	}
	if len(crowd) == 1 {
		return slices.MinFunc(entries, byAge)
	}
	for _, degree := range []int{sameGroup, sameSource} { // the closest entries lose the least
		if closer := mostAlike(crowd, degree); len(closer) > 1 {
			crowd = closer
		}
	}
	slices.SortFunc(crowd, byAge)
	crowd[0].absorb(crowd[1])
	return crowd[1]
}

func byAge(a, b *Entry) int { return cmp.Compare(a.touched, b.touched) }

func largestGroup(entries []*Entry) []*Entry {
	group, message := mostAlike(entries, sameGroup), mostAlike(entries, sameMessage)
	if len(message)-1 > floodFactor*(len(group)-1) {
		return message
	}
	return group
}

// mostAlike returns the largest set of entries that are alike in a degree.
func mostAlike(entries []*Entry, degree int) []*Entry {
	var best unique.Handle[string]
	counts, most := map[unique.Handle[string]]int{}, 0
	for _, e := range entries {
		key := e.likeness[degree]
		counts[key]++
		if counts[key] > most {
			best, most = key, counts[key]
		}
	}
	return filter(entries, func(e *Entry) bool { return e.likeness[degree] == best })
}

// fullestKind returns the kind of entries that is furthest above its share. Of 20 entries, five are
// for routine events, six for clients and keys, and nine for the troubles of members.
func fullestKind(entries []*Entry) []*Entry {
	type kind struct {
		share   int
		entries []*Entry
	}
	return slices.MaxFunc([]kind{
		{5, filter(entries, func(e *Entry) bool { return e.Routine })},
		{6, filter(entries, func(e *Entry) bool { return !e.Routine && e.Clients })},
		{9, filter(entries, func(e *Entry) bool { return !e.Routine && !e.Clients })},
	}, func(a, b kind) int { return len(a.entries)*b.share - len(b.entries)*a.share }).entries
}

func filter(entries []*Entry, wanted func(*Entry) bool) []*Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *Entry) bool { return !wanted(e) })
}

func remove(entries []*Entry, gone *Entry) []*Entry {
	return slices.DeleteFunc(entries, func(e *Entry) bool { return e == gone })
}

func copies(entries []*Entry) []Entry {
	all := make([]Entry, len(entries))
	for i, e := range entries {
		all[i] = *e
	}
	return all
}
