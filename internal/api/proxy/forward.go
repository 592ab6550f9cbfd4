package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
)

// errNoEndpoint says that no member can be sent to.
var errNoEndpoint = errors.New("proxy: zero endpoints currently available")

// errNoAnswer says that members were tried in vain. What a client sends again then may have been carried out.
var errNoAnswer = errors.New("proxy: unable to get response")

// errQuietKey ends a wait for a value.
var errQuietKey = errors.New("proxy: the key has not changed within --proxy-read-timeout")

// forwarder returns the handler that passes requests on. httputil takes the headers away that belong to one connection,
// passes bytes on as they come, and cuts the client's connection when a member's breaks.
func (p *Proxy) forwarder() http.Handler {
	h := &httputil.ReverseProxy{
		Transport: p,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.RawQuery = r.In.URL.RawQuery // also what cannot be parsed: the member says so
			r.Out.URL.Scheme = "http"              // until a member is chosen
			r.Out.Header.Set("X-Forwarded-For", forwardedFor(r.In))
			r.Out.Header["X-Forwarded-Host"] = r.In.Header["X-Forwarded-Host"] // by which a member knows its own page
			r.Out.Header.Del("Expect")                                         // was between the client and us
			// net/http would send a request again that has one of these.
			r.Out.Header.Del("Idempotency-Key")
			r.Out.Header.Del("X-Idempotency-Key")
		},
		ErrorHandler: p.refuse,
		BufferPool:   buffers{},
	}
	if p.cfg.CORS {
		h.ModifyResponse = func(r *http.Response) error {
			for _, name := range []string{"Origin", "Methods", "Headers"} {
				r.Header.Del("Access-Control-Allow-" + name)
			}
			r.Header.Del("Access-Control-Expose-Headers")
			return nil
		}
	}
	// NewStdLogAt refuses only levels that do not exist. A broken connection is no news.
	h.ErrorLog, _ = zap.NewStdLogAt(p.log, zap.DebugLevel)
	return h
}

// forwardedFor is the header X-Forwarded-For with the client at its end. A client of a Unix socket has
// no address, so a member would believe the last entry of that client's own list.
func forwardedFor(r *http.Request) string {
	chain := r.Header["X-Forwarded-For"]
	host, _, err := net.SplitHostPort(r.RemoteAddr) // "" after an error
	if err != nil && len(chain) > 0 {
		return "unknown" // an empty header would stand for the proxy's own machine
	}
	return strings.Join(append(slices.Clip(chain), host), ", ")
}

// bufferSize is how much of an answer is in memory.
const bufferSize = 32 << 10

var bufferPool = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// buffers is an httputil.BufferPool.
type buffers struct{}

func (buffers) Get() []byte  { return bufferPool.Get().(*[bufferSize]byte)[:] }
func (buffers) Put(b []byte) { bufferPool.Put((*[bufferSize]byte)(b)) }

// RoundTrip implements http.RoundTripper: it sends a request to the first member that serves it. A write is sent again only
// if the last member cannot have received it, or has refused it.
func (p *Proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	began := time.Now()
	r, err := keepBody(r)
	if err != nil {
		return nil, err
	}
	resp, err := p.tryInTurn(r)
	if err == nil {
		p.metrics.answered(r, resp, began)
	}
	return resp, err
}

// tryInTurn returns the first response that is no refusal, or else the last refusal.
func (p *Proxy) tryInTurn(r *http.Request) (*http.Response, error) {
	var refusal *http.Response
	tried := 0
	for a := range p.attempts(&p.endpoints) {
		tried++
		resp, err := p.try(r, a)
		if err != nil {
			final := p.blame(r, a, err)
			if errors.Is(final, errQuietKey) && !waitsForValue(r) { // a lock may have been taken
				return nil, p.giveUp(r, tried)
			}
			if final != nil {
				return nil, final
			}
			p.metrics.drop(r, sendingFailed)
			if a.sentAnything() && !repeatable(r) {
				return nil, p.giveUp(r, tried)
			}
			continue
		}
		refused := isRefusal(r, resp)
		if refused || showsAilment(r, resp) {
			p.leave(a.order, a.to, "it responded with "+resp.Status)
		}
		if !refused {
			return resp, nil
		}
		refusal = inMemory(resp)
		if r.Body != nil && r.GetBody == nil {
			break
		}
	}
	if refusal != nil {
		return refusal, nil
	}
	return nil, p.giveUp(r, tried)
}

// giveUp counts a request that no member has answered, and says why.
func (p *Proxy) giveUp(r *http.Request, tried int) error {
	if tried == 0 {
		p.metrics.drop(r, noEndpoints)
		return errNoEndpoint
	}
	p.metrics.drop(r, noResponse)
	return fmt.Errorf("%w from %d endpoint(s)", errNoAnswer, tried)
}

// repeatable: sending it twice is as good as once.
func repeatable(r *http.Request) bool {
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.Body == nil
}

// try sends a request to one member. After an error, the attempt says how far the request came.
func (p *Proxy) try(r *http.Request, a *attempt) (*http.Response, error) {
	if a.other != nil {
		return nil, a.other
	}
	out := a.trace(r)
	target := *r.URL
	target.Scheme, target.Host = a.to.url.Scheme, a.to.url.Host
	out.URL = &target
	if p.usesForwardProxy(out) {
		addressMember(out)
	}
	a.body.Reader = r.Body
	if r.GetBody != nil {
		a.body.Reader, _ = r.GetBody() // see keepBody
		out.GetBody = nil              // or net/http could repeat the write
	}
	if r.Body != nil {
		out.Body = &a.body
	}
	return withValidStatus(p.transport.RoundTrip(out))
}

// usesForwardProxy reports whether a forward proxy will read a request, and not only tunnel it.
func (p *Proxy) usesForwardProxy(r *http.Request) bool {
	if p.transport.Proxy == nil || r.URL.Scheme != "http" {
		return false
	}
	through, _ := p.transport.Proxy(r) // the transport reports the error
	return through != nil && strings.HasPrefix(through.Scheme, "http")
}

// addressMember moves the client's host from Host, which tells a forward proxy where to connect, to
// X-Forwarded-Host, by which the member still knows its own page.
func addressMember(r *http.Request) {
	if r.Header.Get("X-Forwarded-Host") == "" {
		r.Header.Set("X-Forwarded-Host", r.Host)
	}
	r.Host = r.URL.Host
}

// withValidStatus refuses a status that net/http reads, but panics to write.
func withValidStatus(resp *http.Response, err error) (*http.Response, error) {
	if err == nil && (resp.StatusCode < 100 || resp.StatusCode > 999) {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("invalid status %d", resp.StatusCode)
	}
	return resp, err
}

// passedBody is a body on its way to one member. It is not closed, since the next member may need it, and remembers why it
// could not be read to its end. net/http reads it in a goroutine of its own.
type passedBody struct {
	io.Reader
	broken atomic.Pointer[bodyError]
	ended  bool
}

// Read leaves the client's body alone after its end. net/http reads once more after it has sent the
// last byte, and an error there would cut the answer: the server closes the body when that begins.
func (b *passedBody) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF
	}
	n, err := b.Reader.Read(p)
	b.ended = err == io.EOF
	if err != nil && !b.ended {
		b.broken.Store(&bodyError{err})
	}
	return n, err
}

func (b *passedBody) Close() error { return nil }

// errInvalidRequest is for what a port accepts and the transport refuses. No member is to blame.
var errInvalidRequest = errors.New("proxy: the request has an invalid method, header or trailer")

// bodyError says that a request failed because of its client: no member is to blame.
type bodyError struct{ error }

// refuse answers for members that did not.
func (p *Proxy) refuse(w http.ResponseWriter, r *http.Request, err error) {
	var body *bodyError
	switch {
	case errors.Is(err, errNoEndpoint):
		writeMessage(w, http.StatusServiceUnavailable, err)
	case errors.Is(err, errNoAnswer):
		writeMessage(w, http.StatusBadGateway, err)
	case errors.Is(err, errInvalidRequest):
		writeMessage(w, http.StatusBadRequest, err)
	case errors.Is(err, errQuietKey):
		writeMessage(w, http.StatusGatewayTimeout, err)
	case p.watches.Err() != nil && waitsForValue(r):
		writeMessage(w, http.StatusServiceUnavailable, errStopping)
	case errors.As(err, &body) && !errors.Is(body.error, os.ErrDeadlineExceeded):
		writeMessage(w, http.StatusBadRequest, fmt.Errorf("proxy: failed to read request body: %w", body.error))
	default: // the client has gone or is too slow, or its watch was stopped
		panic(http.ErrAbortHandler)
	}
}
