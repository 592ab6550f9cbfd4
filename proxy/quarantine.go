package proxy

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
)

// quarantineText stands within the first quarantineWithin bytes of what a member answers, in both
// APIs, when it serves no keys because its data differs from the others'.
const (
	quarantineText   = "etcdserver: corrupt cluster"
	quarantineWithin = 128
)

// isQuarantined reports whether an answer is such a refusal. Its body can still be read whole.
func isQuarantined(resp *http.Response) bool {
	if resp.StatusCode != http.StatusServiceUnavailable {
		return false
	}
	body := bufio.NewReaderSize(resp.Body, quarantineWithin)
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	head, _ := body.Peek(quarantineWithin) // the body may be shorter
	return bytes.Contains(head, []byte(quarantineText))
}

// putLast prefers all other endpoints from now on.
func (e *endpoints) putLast(p *endpoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.Index(e.all, p); i >= 0 {
		e.all = slices.Concat(e.all[:i], e.all[i+1:], []*endpoint{p})
	}
}
