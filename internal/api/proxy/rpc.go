package proxy

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
)

// methods are what the proxy knows of gRPC methods. It passes all others on, too.
var methods = map[string]struct {
	reads bool // a read-only proxy passes it on
	waits bool // it may go on for ever
}{
	"/etcdserverpb.KV/Range":              {reads: true},
	"/etcdserverpb.KV/RangeStream":        {reads: true},
	"/etcdserverpb.Watch/Watch":           {reads: true, waits: true},
	"/etcdserverpb.Lease/LeaseKeepAlive":  {waits: true},
	"/etcdserverpb.Lease/LeaseTimeToLive": {reads: true},
	"/etcdserverpb.Lease/LeaseLeases":     {reads: true},
	"/etcdserverpb.Cluster/MemberList":    {reads: true},
	"/etcdserverpb.Maintenance/Status":    {reads: true},
	"/etcdserverpb.Auth/Authenticate":     {reads: true},
	"/etcdserverpb.Auth/AuthStatus":       {reads: true},
	"/v3lockpb.Lock/Lock":                 {waits: true},
	"/v3electionpb.Election/Campaign":     {waits: true},
	"/v3electionpb.Election/Leader":       {reads: true},
	"/v3electionpb.Election/Observe":      {reads: true, waits: true},
	"/grpc.health.v1.Health/Check":        {reads: true},
	"/grpc.health.v1.Health/Watch":        {reads: true, waits: true},
}

func isRPC(r *http.Request) bool {
	return r.ProtoMajor == 2 && r.Method == http.MethodPost && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

// forwardRPC passes a gRPC call on as bytes. httputil would reset the stream when a member goes
// away; clients need the status Unavailable to go on elsewhere.
func (p *Proxy) forwardRPC(w http.ResponseWriter, r *http.Request) {
	// net/http does not notice the end of the context while it waits for the client's next request.
	defer context.AfterFunc(r.Context(), func() { _ = r.Body.Close() })()
	resp, a, err := p.sendRPC(r)
	if err != nil {
		refuseRPC(w, codes.Unavailable, p.whyEnded(err))
		return
	}
	defer resp.Body.Close()
	maps.Copy(w.Header(), resp.Header)
	w.Header()["Date"] = resp.Header["Date"] // net/http would add metadata of its own
	w.WriteHeader(resp.StatusCode)
	outcome := resp.Header
	if outcome["Grpc-Status"] == nil { // else the head is all there is, and has to end the stream
		if err := copyFlushed(w, resp.Body); err != nil {
			if errors.Is(err, errBroken) && r.Context().Err() == nil {
				_ = p.blame(r, a, err) // or the client resumes its watch there
			}
			setStatus(w.Header(), http.TrailerPrefix, codes.Unavailable, p.whyEnded(errBroken))
			return
		}
		outcome = resp.Trailer
		for name, values := range outcome {
			w.Header()[http.TrailerPrefix+name] = values
		}
	}
	if namesAilment(outcome.Get("Grpc-Message")) {
		p.leave(a.order, a.to, "it responded with gRPC status "+outcome.Get("Grpc-Status"))
	}
}

var (
	errBroken   = errors.New("proxy: the connection to the member broke")
	errStopping = errors.New("proxy: stopping")
)

func (p *Proxy) whyEnded(err error) error {
	if p.watches.Err() != nil {
		return errStopping
	}
	return err
}

// copyFlushed sends the head at once, and then each piece as it comes. Errors of the member are errBroken.
func copyFlushed(w http.ResponseWriter, from io.Reader) error {
	c, buffer := http.NewResponseController(w), buffers{}.Get()
	defer buffers{}.Put(buffer)
	for {
		if err := c.Flush(); err != nil {
			return err
		}
		n, err := from.Read(buffer)
		if _, failed := w.Write(buffer[:n]); failed != nil {
			return failed
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return errors.Join(errBroken, err)
		}
	}
}

// sendRPC sends a call to the first member that can be reached. It tries another one only while
// nothing of the request has been read.
func (p *Proxy) sendRPC(r *http.Request) (*http.Response, *attempt, error) {
	began, tried := time.Now(), 0
	for a := range p.attempts(&p.rpcEndpoints) {
		tried++
		body := &rpcBody{from: r.Body}
		resp, err := p.tryRPC(r, a, body)
		if err == nil {
			p.metrics.answered(r, resp, began)
			return resp, a, nil
		}
		final := p.blame(r, a, err)
		if r.Context().Err() != nil {
			return nil, nil, err
		}
		p.metrics.drop(r, sendingFailed)
		if final != nil || !body.abandon() {
			break
		}
	}
	return nil, nil, p.giveUp(r, tried)
}

func (p *Proxy) tryRPC(r *http.Request, a *attempt, body *rpcBody) (*http.Response, error) {
	if a.other != nil {
		return nil, a.other
	}
	a.valid.Store(true) // this transport examines a request only after it has connected
	conn, err := linksOf(r.Context()).to(r.Context(), p.rpcTransport, a.to)
	if err != nil {
		return nil, err
	}
	a.connected.Store(true)
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host, out.RequestURI, out.Body = a.to.url.Scheme, a.to.url.Host, "", body
	out.Host = "" // the member's name: etcd's Go clients up to 3.5.0 send an authority that net/http refuses
	out.Header.Set("X-Forwarded-For", forwardedFor(r))
	// With this metadata, etcd and all versions of Pando do not take the proxy's certificate for the caller's.
	out.Header.Set("Grpcgateway-Accept", "application/grpc")
	return withValidStatus(conn.RoundTrip(out))
}

// rpcBody is a request on its way to one member. Either that member reads it, or it is abandoned
// and stays whole for the next.
type rpcBody struct {
	from  io.ReadCloser
	state atomic.Int32
}

const (
	untouched = iota
	begun
	abandoned
)

func (b *rpcBody) Read(p []byte) (int, error) {
	if b.state.CompareAndSwap(untouched, begun); b.state.Load() == abandoned {
		return 0, io.ErrClosedPipe
	}
	return b.from.Read(p)
}

// Close interrupts a Read, for which net/http waits.
func (b *rpcBody) Close() error {
	if b.abandon() {
		return nil
	}
	return b.from.Close()
}

// abandon reports whether nothing has been read. Then nothing will be.
func (b *rpcBody) abandon() bool {
	b.state.CompareAndSwap(untouched, abandoned)
	return b.state.Load() == abandoned
}

// refuseRPC answers a call with nothing but a status.
func refuseRPC(w http.ResponseWriter, code codes.Code, why error) {
	w.Header().Set("Content-Type", "application/grpc")
	setStatus(w.Header(), "", code, why)
}

func setStatus(h http.Header, prefix string, code codes.Code, why error) {
	h[prefix+"Grpc-Status"] = []string{strconv.Itoa(int(code))}
	h[prefix+"Grpc-Message"] = []string{url.PathEscape(why.Error())}
}
