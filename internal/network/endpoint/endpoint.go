package endpoint

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"time"

	"pando/internal/network/urls"
)

// Options say how to connect.
type Options struct {
	TLS     *tls.Config   // nil: the system's CAs, and no certificate
	Timeout time.Duration // for the connection and for its handshake; 0 is none
	Direct  bool          // HTTP_PROXY and HTTPS_PROXY are ignored
}

// Transport connects to endpoints of all four schemes.
type Transport struct{ tcp, sockets *http.Transport }

// NewTransport returns a Transport that keeps connections until CloseIdleConnections.
func NewTransport(o Options) *Transport {
	dialer := net.Dialer{Timeout: o.Timeout, KeepAlive: 15 * time.Second}
	over := func(dial urls.Dial, c *tls.Config) *http.Transport {
		return &http.Transport{
			DialContext: dial, DialTLSContext: secured(dial, c, o.Timeout),
			// These two are for a tunnel through HTTPS_PROXY, which keeps the CAs that c has now.
			TLSClientConfig: c, TLSHandshakeTimeout: o.Timeout,
			MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute,
		}
	}
	t := &Transport{over(urls.Dialer(dialer.DialContext), o.TLS), over(dialSocket, socketTLS(o.TLS))}
	if !o.Direct {
		t.tcp.Proxy = http.ProxyFromEnvironment
	}
	return t
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if IsSocket(r.URL) {
		return t.sockets.RoundTrip(throughSocket(r))
	}
	return t.tcp.RoundTrip(r)
}

// CloseIdleConnections closes the connections that no request uses.
func (t *Transport) CloseIdleConnections() {
	t.tcp.CloseIdleConnections()
	t.sockets.CloseIdleConnections()
}

// NewClient returns a client for a few short requests. It keeps no connection, and o.Timeout bounds
// each request as a whole.
func NewClient(o Options) *http.Client {
	t := NewTransport(o)
	t.tcp.DisableKeepAlives, t.sockets.DisableKeepAlives = true, true
	return &http.Client{Transport: t, CheckRedirect: KeepLogin, Timeout: o.Timeout}
}

// maxAnswer bounds what Call reads of a body, in bytes. The list of all certificates is the longest.
const maxAnswer = 64 << 20

// Answer is a response whose body has been read.
type Answer struct {
	Code   int
	Status string // such as "200 OK"
	Header http.Header
	Body   []byte
}

// PatienceHeader limits how long a new member holds a request for its list, until it knows the client URLs.
const PatienceHeader = "X-Pando-Patience"

// Call makes one request. body is JSON, or nil. Any status is an answer, and no error. Its callers
// examine a member as it is, so they do not wait for a better member list.
func Call(ctx context.Context, c *http.Client, method, url string, body []byte) (Answer, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return Answer{}, err
	}
	r.Header.Set(PatienceHeader, "1ms")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.Do(r)
	if err != nil {
		return Answer{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	return Answer{resp.StatusCode, resp.Status, resp.Header, text}, err
}
