package proxy

import (
	"bufio"
	"io"
	"net/http"
	"slices"
	"strings"
)

// quarantineText stands within the first quarantineWithin bytes of what a member answers, in both
// APIs, when it serves no keys because its data differs from the others'. So does leaderlessText, when
// it is cut off and the request needs a leader, and stoppingText, when it ends a wait for a value.
const (
	quarantineText   = "etcdserver: corrupt cluster"
	leaderlessText   = "etcdserver: no leader"
	stoppingText     = "etcdserver: this member is stopping"
	quarantineWithin = 128
)

// timedOutText begins the error of a member that has not caught up, or that reaches no quorum. The
// request has used up its time, so only later requests go to another member.
const timedOutText = "etcdserver: request timed out"

func saysElsewhere(text string) bool {
	return strings.Contains(text, quarantineText) || strings.Contains(text, leaderlessText) ||
		strings.Contains(text, stoppingText)
}

// sendsElsewhere reports whether an answer is such a refusal. Its body can still be read whole.
func sendsElsewhere(resp *http.Response) bool {
	if resp.StatusCode != http.StatusServiceUnavailable {
		return false
	}
	body := bufio.NewReaderSize(resp.Body, quarantineWithin)
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	head, _ := body.Peek(quarantineWithin) // the body may be shorter
	return saysElsewhere(string(head))
}

// putLast prefers all other endpoints from now on.
func (e *endpoints) putLast(p *endpoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.Index(e.all, p); i >= 0 {
		e.all = slices.Concat(e.all[:i], e.all[i+1:], []*endpoint{p})
	}
}
