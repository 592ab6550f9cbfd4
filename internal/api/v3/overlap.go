package v3

import "slices"

// listsOfTxn counts the comparisons and the two branches of a transaction. Options.TxnOps bounds each
// list, and so how often a flat transaction can scan one key.
//
// Nesting multiplies the lists: 20 times 40 times 40 comparisons of one range would hold up the log of
// every member for minutes, and again at each replay. So a nested transaction may scan no key more often
// than a flat one can. Comparisons count as scans, and so do reads and deletions of a range. A read
// of a single key does not count, because the size of the response is bounded.
const listsOfTxn = 3

// ranged is a comparison, a read or a deletion. Without an end, it covers only its key.
type ranged interface {
	keyed
	GetRangeEnd() []byte
}

// overlapMoreThan reports whether any key is covered by more than most of the scans.
func overlapMoreThan(scans []ranged, most int64) bool {
	if int64(len(scans)) <= most {
		return false
	}
	var starts, ends []string
	for _, scan := range scans {
		start, end := string(scan.GetKey()), string(scan.GetRangeEnd())
		switch {
		case end == "":
			ends = append(ends, start+"\x00")
		case end == "\x00": // from the key on
		case end > start:
			ends = append(ends, end)
		default: // an empty range
			continue
		}
		starts = append(starts, start)
	}
	slices.Sort(starts)
	slices.Sort(ends)
	var open int64
	for _, start := range starts {
		open++
		for len(ends) > 0 && ends[0] <= start {
			ends = ends[1:]
			open--
		}
		if open > most {
			return true
		}
	}
	return false
}
