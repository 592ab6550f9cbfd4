package proxy

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	"golang.org/x/net/http2"

	"pando/internal/logging"
	"pando/internal/network/endpoint"
)

// attempt is a request's turn at one member.
type attempt struct {
	order *endpoints
	to    *upstream
	began time.Time // includes the question, for which the client waits too
	other error     // another cluster answers there, so nothing may be sent
	body  passedBody
	sending
}

// attempts yields the members that do not rest, in their order. A silent member goes last, and has its
// turn after all others.
func (p *Proxy) attempts(order *endpoints) iter.Seq[*attempt] {
	return func(yield func(*attempt) bool) {
		var silent []*attempt
		for _, e := range order.available() {
			a := &attempt{order: order, to: e, began: time.Now()}
			found := p.check(e)
			a.other = found.other
			if found.leaderless() {
				p.lookSoon()
			}
			if found.silent {
				p.leave(order, e, "it does not answer in time")
				silent = append(silent, a)
			} else if !yield(a) {
				return
			}
		}
		for _, a := range silent {
			if !yield(a) {
				return
			}
		}
	}
}

// slowHeader is a little less than the second for which etcdctl waits for a response's header.
const slowHeader = 900 * time.Millisecond

// blame says whose fault a failed attempt is, and changes the order accordingly. It returns nil if the
// fault may be the member's, and otherwise the error that ends the request. The cases' order matters,
// because an earlier cause also has the symptoms of the later ones.
func (p *Proxy) blame(r *http.Request, a *attempt, err error) error {
	switch {
	case a.body.broken.Load() != nil:
		return a.body.broken.Load()
	case r.Context().Err() != nil, isPastDeadline(err): // the client has left, or the proxy stops
		if time.Since(a.began) >= slowHeader && !mayWait(r) {
			p.leave(a.order, a.to, "a client gave up waiting for it")
		}
		return err
	case !a.valid.Load() && a.other == nil:
		return errInvalidRequest
	case a.connected.Load() && mayWait(r) && errors.Is(err, os.ErrDeadlineExceeded):
		return errQuietKey
	case a.connected.Load(), a.order.rpc: // gRPC clients pace their own retries, so no member rests for them
		p.leave(a.order, a.to, err.Error())
	default:
		if a.order.rest(a.to, p.cfg.FailureWait) {
			p.log.Warn("proxy: marked endpoint unavailable", zap.String("url", a.to.text), zap.Duration("for", p.cfg.FailureWait), zap.Error(err))
		}
	}
	p.lookSoon()
	return nil
}

// isPastDeadline reports whether a member has cancelled a gRPC call, as it does at the client's deadline.
// The client's own cancellation may arrive later.
func isPastDeadline(err error) bool {
	var reset http2.StreamError
	return errors.As(err, &reset) && reset.Code == http2.ErrCodeCancel
}

// leave puts a member last, and logs why.
func (p *Proxy) leave(order *endpoints, e *upstream, why string) {
	if order.putLast(e, p.cfg.FailureWait) {
		p.log.Warn("proxy: preferring other endpoints",
			zap.String("url", e.text), zap.Bool("grpc", order.rpc), zap.String("reason", logging.Shorten(why)))
	}
}

// ailments are the texts by which the v3 API says that the member is at fault, and not the request.
// The API's status codes do not tell the two apart.
var ailments = []string{
	"etcdserver: corrupt cluster", "etcdserver: no leader", "etcdserver: request timed out",
	"etcdserver: this member is ", "writes are refused", "database space exceeded", "not supported for learner",
}

func namesAilment(message string) bool {
	return slices.ContainsFunc(ailments, func(text string) bool { return strings.Contains(message, text) })
}

// isRefusal reports whether a response guarantees that the request has changed nothing, and may succeed at
// another member.
func isRefusal(r *http.Request, resp *http.Response) bool {
	unavailableV2 := resp.StatusCode == http.StatusServiceUnavailable && strings.HasPrefix(r.URL.Path, "/v2/")
	read := r.Method == http.MethodGet || r.Method == http.MethodHead
	return unavailableV2 && endpoint.VerdictOf(endpoint.PeekResponse(resp)).Repeatable(read)
}

// showsAilment reports whether later requests should go to another member.
func showsAilment(r *http.Request, resp *http.Response) bool {
	if strings.HasPrefix(r.URL.Path, "/v2/") {
		seen := endpoint.PeekResponse(resp)
		seen.Served = strings.HasPrefix(r.URL.Path, "/v2/keys/") // every member has this route
		return endpoint.VerdictOf(seen).Repeatable(true)
	}
	if resp.StatusCode == http.StatusInternalServerError && !isLockInJSON(r) { // a lock reports mistakes with 500
		return true
	}
	return namesAilment(endpoint.PeekResponse(resp).Body)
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
// package httpconn). The result is whole, because the proxy fails over in the client's place.
func inMemory(refusal *http.Response) *http.Response {
	defer refusal.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(refusal.Body, bufferSize))
	refusal.Body, refusal.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	refusal.Header.Del("Content-Length")
	return refusal
}
