package warnings

import (
	"slices"
	"strings"
	"time"
)

const (
	briefLines = 20
	// briefCandidates bounds the entries that Brief holds at a time, because each giveWay counts them all.
	briefCandidates = 3 * briefLines
	// moment is how far apart two members may notice the same event.
	moment = 2 * time.Second
	// A member's peers report its clean stop and its return with its name and these words.
	stopped, back = "has stopped", "is back"
)

// Sort orders entries by their latest lines, so that the last entry about a state is the true one.
func Sort(entries []Entry) {
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.Last.Compare(b.Last) })
}

// Lines turns the sorted entries of all members into a timeline that has each event once, with the
// members that saw it.
func Lines(entries []Entry) []Entry {
	lines := []Entry{}
	for _, e := range withoutEchoes(entries) {
		if e.Clients || e.isStop() { // only one member sees such an event
			lines = append(lines, e)
			continue
		}
		earliest := e.Last.Add(-moment)
		for i := len(lines) - 1; i >= 0 && !lines[i].Last.Before(earliest); i-- {
			if e.sameEvent(&lines[i]) {
				e.Member = joinMembers(e.Member, lines[i].Member)
				lines = slices.Delete(lines, i, i+1)
			}
		}
		lines = append(lines, e)
	}
	return lines
}

func (e *Entry) sameEvent(other *Entry) bool {
	equal := e.Message == other.Message && e.Details == other.Details && e.Count == other.Count
	return equal && e.First.Sub(other.First).Abs() <= moment
}

func (e *Entry) isStart() bool { return e.Routine && strings.HasPrefix(e.Message, "starting Pando") }
func (e *Entry) isStop() bool  { return e.Routine && strings.HasSuffix(e.Message, "shutting down...") }

// withoutEchoes leaves out what peers say of a clean restart that the member has reported itself.
func withoutEchoes(entries []Entry) (kept []Entry) {
	expected := map[string]string{} // by the member that restarts
	for _, e := range entries {
		subject, news, _ := strings.Cut(e.Message, " ")
		switch {
		case e.isStop():
			expected[e.Member] = stopped
		case e.isStart() && expected[e.Member] == stopped:
			expected[e.Member] = back
		case news != "" && news == expected[subject]:
			continue
		case !e.Clients:
			delete(expected, subject)
		}
		kept = append(kept, e)
	}
	return kept
}

// isUneventful reports whether all lines are routine, and each member that has stopped is back.
func isUneventful(lines []Entry) bool {
	away := map[string]bool{}
	for _, e := range lines {
		if !e.Routine {
			return false
		}
		subject, news, _ := strings.Cut(e.Message, " ")
		switch {
		case news == stopped:
			away[subject] = true
		case e.isStart():
			delete(away, e.Member)
		default:
			delete(away, subject)
		}
	}
	return len(away) == 0
}

// Brief shortens a timeline to one screen. An uneventful timeline is not worth a list.
func Brief(lines []Entry) []Entry {
	if isUneventful(lines) {
		return []Entry{}
	}
	var kept []*Entry
	for i, e := range lines {
		e.touched = uint64(i)
		e.classify()
		kept = append(kept, &e)
		if len(kept) > briefCandidates {
			kept = remove(kept, giveWay(kept))
		}
	}
	for len(kept) > briefLines {
		kept = remove(kept, giveWay(kept))
	}
	slices.SortFunc(kept, byAge)
	return copies(kept)
}
