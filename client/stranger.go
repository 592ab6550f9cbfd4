package client

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"pando/internal/network/endpoint"
	"pando/internal/network/urls"
)

// ownField matches the fields by which a member's document is known without its headers. Members
// send no headers of their own with their reports, and a gateway may remove the headers.
var ownField = regexp.MustCompile(`"(action|node|results|members|clientURLs|records|clients|directories|oldest|health)"\s*:`)

// checkSender fails for a success that may come from any web server, as at a mistyped port.
func (r *request) checkSender(resp *reply) error {
	if r.probe {
		return nil
	}
	if !succeeded(resp.StatusCode) || resp.fromMember() {
		return nil
	}
	if resp.isWebPage() {
		return resp.fromStranger("a web page")
	}
	if r.getsNoDocument(resp) {
		return nil
	}
	head := endpoint.StartOfBody(resp.Response)
	if ownField.MatchString(head) {
		return nil
	}
	return resp.fromStranger(fmt.Sprintf("%.60q", head))
}

// getsNoDocument reports whether a body is bare bytes, or events that may come at any time. The code
// that reads such a body checks it.
func (r *request) getsNoDocument(resp *reply) bool {
	if r.path == snapshotPath || strings.HasPrefix(r.path, rawPath) {
		return true
	}
	return r.watch && r.query.Has("wait") && resp.ContentLength < 0
}

func (r *reply) fromMember() bool { return endpoint.Response{Header: r.Header}.FromMember() }

// isWebPage reports whether a response is HTML from another server than a member.
func (r *reply) isWebPage() bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "text/html") && !r.fromMember()
}

func (r *reply) fromStranger(body string) error {
	return fmt.Errorf("%s: the response is not from etcd or Pando: %d %s with %s",
		urls.WithoutPassword(r.endpoint), r.StatusCode, http.StatusText(r.StatusCode), body)
}
