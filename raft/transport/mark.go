package transport

import "net/http"

// Two clusters that were founded with the same flags have the same IDs. So each request carries the
// mark of its sender's founding, and is refused before anything else if the receiver has another.

// marked is a Handler that knows the mark of its cluster's founding. "" differs from no mark.
type marked interface {
	FoundingMark() string
	// MetMarked says that a member has shown a mark, while this one has none.
	MetMarked(id uint64)
}

const markHeader = "X-Pando-Founding"

var errFounding = &refusal{
	status: http.StatusPreconditionFailed,
	body: "this cluster was founded twice: the two members have the same cluster ID but different data, and ignore each other. " +
		"Members that lost their disks have begun anew, and the earlier keys are on those that did not (docs/troubleshooting.md)",
}

func (t *Transport) mark() string {
	if h, ok := t.cfg.Handler.(marked); ok {
		return h.FoundingMark()
	}
	return ""
}

func (t *Transport) addMark(r *http.Request) {
	if mark := t.mark(); mark != "" {
		r.Header.Set(markHeader, mark)
	}
}

func (t *Transport) hasOtherMark(r *http.Request) bool {
	ours, theirs := t.mark(), r.Header.Get(markHeader)
	if h, ok := t.cfg.Handler.(marked); ok && ours == "" && theirs != "" {
		from, _ := senderOf(r)
		h.MetMarked(from)
	}
	return ours != theirs && ours != "" && theirs != ""
}
