package proxy

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/internal/endpoint/verdict"
)

// ailments are the texts by which the v3 API says that the member is at fault, and not the request.
// The API's status codes do not tell the two apart.
var ailments = []string{
	"etcdserver: corrupt cluster", "etcdserver: no leader", "etcdserver: request timed out",
	"etcdserver: this member is ", "writes are refused", "database space exceeded",
}

func namesAilment(message string) bool {
	return slices.ContainsFunc(ailments, func(text string) bool { return strings.Contains(message, text) })
}

func isUnavailableV2(r *http.Request, resp *http.Response) bool {
	return resp.StatusCode == http.StatusServiceUnavailable && strings.HasPrefix(r.URL.Path, "/v2/")
}

// isRefusal reports whether a response guarantees that the request has changed nothing, and may succeed at
// another member.
func isRefusal(r *http.Request, resp *http.Response) bool {
	read := r.Method == http.MethodGet || r.Method == http.MethodHead
	return isUnavailableV2(r, resp) && verdict.Of(verdict.Peek(resp)).Repeatable(read)
}

// showsAilment reports whether later requests should go to another member.
func showsAilment(r *http.Request, resp *http.Response) bool {
	if strings.HasPrefix(r.URL.Path, "/v2/") {
		seen := verdict.Peek(resp)
		seen.Served = strings.HasPrefix(r.URL.Path, "/v2/keys/") // every member has this route
		return verdict.Of(seen).Repeatable(true)
	}
	if resp.StatusCode != http.StatusServiceUnavailable && resp.StatusCode != http.StatusTooManyRequests {
		return resp.StatusCode == http.StatusInternalServerError
	}
	return namesAilment(verdict.Peek(resp).Body)
}

// keepBody reads a small body of the v2 API into memory, so that the request can be sent again after
// a refusal. The returned request then has GetBody.
func keepBody(r *http.Request) (*http.Request, error) {
	if r.ContentLength <= 0 || r.ContentLength > bufferSize || !strings.HasPrefix(r.URL.Path, "/v2/") {
		return r, nil
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, &bodyError{err}
	}
	kept := *r
	kept.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	return &kept, nil
}

// inMemory reads a refusal, and releases its connection. A member cuts some refusals short on purpose (see
// package failover). The result is whole, because the proxy fails over in the client's place.
func inMemory(refusal *http.Response) *http.Response {
	defer refusal.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(refusal.Body, bufferSize))
	refusal.Body, refusal.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	refusal.Header.Del("Content-Length")
	return refusal
}

// slowHeader is a little less than the second for which etcdctl waits for a response's header.
const slowHeader = 900 * time.Millisecond

// noteAbandoned is called when a client has left before a member sent a header. If the member was slow,
// the client's retry goes to another member.
func (e *endpoints) noteAbandoned(p *endpoint, r *http.Request, began time.Time) {
	if time.Since(began) >= slowHeader && !waitsForValue(r) && !methods[r.URL.Path].waits {
		e.putLast(p)
	}
}

// putLast prefers all other endpoints from now on.
func (e *endpoints) putLast(p *endpoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.Index(e.all, p); i >= 0 {
		e.all = slices.Concat(e.all[:i], e.all[i+1:], []*endpoint{p})
	}
}
