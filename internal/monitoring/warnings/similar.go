package warnings

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"time"
	"unique"

	"pando/internal/logging"
)

// Entries can be alike in three degrees. Each degree includes those before it.
const (
	sameMessage = iota // apart from numbers; entries about members also have the same member
	sameGroup          // the same user, or the same top directory of an expired key
	sameSource         // the same address, or the same expired key
	degrees
)

// several stands for the users or addresses of an entry that is about more than one client.
const several = "(several)"

var (
	userFields    = []string{"user", "certificate"}
	addressFields = []string{"from", "remote", "address"}
	keyFields     = []string{"key", "keys"}

	number    = regexp.MustCompile(` \d+ `)
	limitNote = " " + logging.LimitReached.Key + "=" + quote(logging.LimitReached.String)
)

// fieldsOf parses details. Addresses lose their ports.
func fieldsOf(details string) (names []string, values map[string]string) {
	values = map[string]string{}
	for {
		name, rest, found := strings.Cut(strings.TrimLeft(details, "= "), "=")
		if !found {
			return names, values
		}
		var value string
		value, details = cutValue(rest)
		host, _, err := net.SplitHostPort(value)
		if err == nil && slices.Contains(addressFields, name) {
			value = host
		}
		names, values[name] = append(names, name), value
	}
}

// cutValue splits a text after its first value, which quote has written.
func cutValue(text string) (value, rest string) {
	end := " "
	if strings.HasPrefix(text, `"`) {
		text, end = text[1:], `"`
	}
	value, rest, _ = strings.Cut(text, end)
	return value, rest
}

// classify sets e.likeness and e.longest. It reads only what the JSON of an entry has, so it also works for
// entries from the file, and from members of any release.
func (e *Entry) classify() {
	_, values := fieldsOf(e.Details)
	e.longest = 0
	for _, value := range values {
		e.longest = max(e.longest, durationOf(value))
	}
	valueOf := func(names []string) (text string) {
		for _, name := range names {
			text += values[name]
		}
		return text
	}
	message, group, source := number.ReplaceAllString(e.Message, " N "), "", ""
	switch {
	case !e.Clients:
		message += "\x00" + e.Member
	case e.isExpiry():
		source = strings.TrimPrefix(valueOf(keyFields), "[")
		group = logging.TopDirectory(source)
	default: // the hint tells one failed handshake from another
		group, source = valueOf(userFields), valueOf(addressFields)+values["hint"]
	}
	e.likeness[sameMessage] = unique.Make(message)
	e.likeness[sameGroup] = unique.Make(message + "\n" + group)
	e.likeness[sameSource] = unique.Make(message + "\n" + group + "\n" + source)
}

// durationOf returns 0 for a field that is no duration.
func durationOf(value string) time.Duration {
	d, _ := time.ParseDuration(value)
	return d
}

func (e *Entry) isExpiry() bool { return e.Clients && e.Level == "info" && !e.Routine }

// absorb makes e stand for a later entry too. It never names one client for another's request.
func (e *Entry) absorb(later *Entry) {
	limited := strings.HasSuffix(e.Details, limitNote) || strings.HasSuffix(later.Details, limitNote)
	if e.likeness != later.likeness || (e.Clients && strings.Contains(e.Details, several)) {
		e.Details = commonDetails(e.Details, later.Details)
	} else if later.longest >= e.longest {
		e.Details = later.Details
	}
	note := ""
	if limited {
		note = limitNote
	}
	e.Message, e.Member = later.Message, joinMembers(e.Member, later.Member)
	e.Details = clean(strings.TrimSuffix(e.Details, limitNote), maxText-len(e.Message)-len(note)) + note
	if later.First.Before(e.First) {
		e.First = later.First
	}
	e.Last, e.Count, e.touched = later.Last, e.Count+later.Count, later.touched
	e.Routine = e.Routine && later.Routine
	e.classify()
}

// commonDetails returns the fields that are true of two entries. Of two durations, it keeps the longer.
func commonDetails(a, b string) string {
	names, inA := fieldsOf(a)
	more, inB := fieldsOf(b)
	more = slices.DeleteFunc(more, func(name string) bool { return slices.Contains(names, name) })
	var pairs []string
	for _, name := range append(more, names...) {
		longest := max(durationOf(inA[name]), durationOf(inB[name]))
		switch {
		case inA[name] == inB[name]:
			pairs = append(pairs, name+"="+quote(inA[name]))
		case slices.Contains(keyFields, name):
			pairs = append(pairs, name+"="+quote(commonDirectory(inA[name], inB[name])+"*"))
		case slices.Contains(userFields, name), slices.Contains(addressFields, name):
			pairs = append(pairs, name+"="+several)
		case longest > 0:
			pairs = append(pairs, name+"="+longest.String())
		}
	}
	return strings.Join(pairs, " ")
}

// commonDirectory takes two keys, or two lists of keys in brackets.
func commonDirectory(a, b string) (dir string) {
	for part := range strings.SplitAfterSeq(strings.TrimPrefix(a, "["), "/") {
		if !strings.HasSuffix(part, "/") || !strings.HasPrefix(strings.TrimPrefix(b, "["), dir+part) {
			break
		}
		dir += part
	}
	return dir
}

// joinMembers returns the union of two lists of names with commas.
func joinMembers(a, b string) string {
	return strings.Join(slices.Compact(slices.Sorted(strings.SplitSeq(a+","+b, ","))), ",")
}
