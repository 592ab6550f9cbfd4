package transport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"

	"pando/internal/logging"
	"pando/internal/network/admission"
)

// maxRefusal is how many bytes of a member's refusal are read.
const maxRefusal = 1 << 10

// roundTrip sends a request to a peer URL. If the response comes from no member of this cluster, the
// error is a *admission.ForeignResponder. The connection is closed then, because the URL may lead to the member
// again while the stranger keeps the connections that it has.
func (t *Transport) roundTrip(client *http.Transport, r *http.Request) (*http.Response, error) {
	var conn net.Conn
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { conn = got.Conn }}
	resp, err := client.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		return nil, err
	}
	if err := admission.CheckResponder(t.cfg.ClusterID, resp); err != nil {
		conn.Close()
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}

// screen is an HTTP client for rafthttp, which believes every response. It takes any 403 or 410 for
// this member's removal, reads bodies without a limit, and panics over a version that it cannot parse.
type screen struct {
	t      *Transport
	client *http.Transport
}

// RoundTrip implements http.RoundTripper. It returns only responses that rafthttp may act on.
func (s screen) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := s.t.roundTrip(s.client, r)
	if err != nil {
		s.t.logForeign(err)
		return nil, err
	}
	if _, ok := headerVersion(resp.Header, "X-Server-Version"); !ok {
		resp.Body.Close()
		return nil, fmt.Errorf("%s announces the invalid version %.40q", r.URL.Host, resp.Header.Get("X-Server-Version"))
	}
	opensStream := r.Method == http.MethodGet && resp.StatusCode == http.StatusOK
	if opensStream {
		return resp, nil
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxRefusal)) // a part of the reason is better than none
	resp.Body.Close()
	// etcd 3 also responds with 403 to a message for another member, whose address it has taken.
	if resp.StatusCode == http.StatusForbidden && !bytes.Contains(text, []byte("removed member")) {
		return nil, fmt.Errorf("%s responds with status 403: %.200s", r.URL.Host, bytes.TrimSpace(text))
	}
	resp.Body = io.NopCloser(bytes.NewReader(text))
	return resp, nil
}

// logForeign reports the foreign response in err, once a minute for each URL and status. A peer's
// streams are dialled until they are up, so their client meets every stranger.
func (t *Transport) logForeign(err error) {
	foreign, ok := errors.AsType[*admission.ForeignResponder](err)
	if !ok || foreign.Status == http.StatusServiceUnavailable { // every start and stop of a member causes that status
		return
	}
	dropped, due := t.strangers.Allow(foreign.Error())
	switch {
	case !due:
	case foreign.FromGateway():
		t.log.Info(foreign.Error(), dropped)
	default:
		t.log.Warn(foreign.Error(), logging.Advice("This member ignores that server. Check the peer URL, DNS, and "+
			"any proxy between the members (docs/reference/troubleshooting.md)"), dropped)
	}
}
