package endpoint

import (
	"bufio"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// This file has the one rule for what a response proves. Package client, the v3 connection,
// the proxy and the commands all follow it.
//
// A gateway between a client and a member may respond in the member's place, even after it has passed
// the request on. So a status alone proves little. A member is recognized by the marks that etcd and
// every release of Pando put on their responses.

// Verdict says what has become of a request. The zero value is no verdict.
type Verdict int

const (
	// Done means that the request was carried out.
	Done Verdict = iota + 1
	// Refused means that nothing has changed, and that a retry would be refused too.
	Refused
	// Declined means that nothing has changed, and that the request can safely be sent again.
	Declined
	// Unknown means that a write may have been carried out. Only a read can safely be sent again.
	Unknown
)

// Repeatable reports whether it is both safe and useful to send the request again.
func (v Verdict) Repeatable(read bool) bool { return v == Declined || (v == Unknown && read) }

// Response is what the rule needs to know about a response and its request.
type Response struct {
	Status int
	Header http.Header
	Body   string // the beginning is enough
	Read   bool   // the request changes nothing
	Served bool   // a member has served this route before, so the URL is right
}

// noRoute is the response of a member that lacks a route. Some gateways use the same text.
const noRoute = "404 page not found"

// ownBody matches the bodies that members, and the proxies of etcd and Pando, send with 404 and 503.
var ownBody = regexp.MustCompile(
	`^(\{"errorCode":(100|300),|\{"message":"(etcdserver|proxy|httpproxy): |` + noRoute + `: the v2 API is off)`)

// VerdictOf says what a response proves.
func VerdictOf(r Response) Verdict {
	switch {
	case r.Status < http.StatusMultipleChoices:
		return Done
	case r.Status == http.StatusServiceUnavailable && strings.Contains(r.Body, `"cause":"etcdserver: not capable: `):
		return Refused // for the whole cluster, although a member of an earlier release may not know that
	case r.Status == http.StatusServiceUnavailable && r.FromMember() && strings.HasPrefix(r.Body, "{"):
		return Declined
	case r.Status == http.StatusNotImplemented:
		return Refused // as a read-only proxy responds to every write
	case r.Status >= http.StatusInternalServerError,
		r.Status == http.StatusRequestTimeout, r.Status == http.StatusTooManyRequests:
		return Unknown
	case r.Status == http.StatusSeeOther && !r.Read:
		return Unknown // this redirect may point to the result of the write
	case r.Status != http.StatusNotFound, r.FromMember():
		return Refused // a gateway checks a password or a size before it passes the request on
	case !r.Served && (r.Read || strings.HasPrefix(r.Body, noRoute)):
		return Refused // the URL is wrong, or the member is too old for the route
	}
	return Unknown // a gateway may say 404 while it has no healthy member
}

// FromMember reports whether the response has one of a member's marks.
func (r Response) FromMember() bool {
	return r.Header.Get("X-Etcd-Cluster-Id") != "" || r.Header.Get("X-Etcd-Index") != "" || ownBody.MatchString(r.Body)
}

// peekBytes is how much of a body StartOfBody returns.
const peekBytes = 512

// PeekResponse describes a response, whose body can still be read whole. It waits only for an error's body.
func PeekResponse(resp *http.Response) Response {
	r := Response{Status: resp.StatusCode, Header: resp.Header}
	if r.Status >= http.StatusBadRequest {
		r.Body = StartOfBody(resp)
	}
	return r
}

// StartOfBody waits for the beginning of a body, which can still be read whole.
func StartOfBody(resp *http.Response) string {
	body := bufio.NewReaderSize(resp.Body, peekBytes)
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	head, _ := body.Peek(peekBytes) // the body may be shorter
	return string(head)
}
