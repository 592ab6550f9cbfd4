package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/go-chi/chi/v5"
	"go.uber.org/zap"

	"pando/internal/history/traffic"
	"pando/internal/member/outcome"
	"pando/slowlog"
	"pando/store"
)

// Observer receives each answered request, for metrics. It does not receive watches, whose time is
// not the server's, nor requests whose connection was cut.
type Observer interface {
	// Route returns the function to call with each answer of a route: with the method as the
	// metrics name it, the status, and the time since the end of the request's head. Route is
	// called once for each route; the function is called from any goroutine.
	Route(name string) func(method string, status int, took time.Duration)
	// Slow is called for each request that took longer than Options.Slow.
	Slow()
	// KeyV2 is called for each request on the keys API, with its key.
	KeyV2(key string)
}

// quorumGet is the method that etcd's metrics have for quorum reads.
const quorumGet = "QGET"

// noObserver is the Observer of a server that has none.
type noObserver struct{}

func (noObserver) Route(string) func(string, int, time.Duration) {
	return func(string, int, time.Duration) {}
}

func (noObserver) Slow() {}

func (noObserver) KeyV2(string) {}

// Timing tells where the time of a command went. Server.Do fills in the one that TimingOf returns.
type Timing = outcome.Timing

// timingContext is a context with a Timing. It must not be used for a second command: a timeout
// that passes just as Server.Do returns still reads it, from a goroutine of package context.
type timingContext struct {
	context.Context
	timing Timing
}

// Value finds the Timing.
func (t *timingContext) Value(key any) any {
	if key == (outcome.TimingKey{}) {
		return &t.timing
	}
	return t.Context.Value(key)
}

// TimingOf returns the Timing to fill in for a command, nil if nobody asks for one.
func TimingOf(ctx context.Context) *Timing {
	t, _ := ctx.Value(outcome.TimingKey{}).(*Timing)
	return t
}

// progress is when a request on the keys API reached which step, for metrics and the log of slow
// requests.
type progress struct {
	raw         bool // the request is for rawRoute
	omitValues  bool // from the response to a write
	conditional bool // by a header
	ttl         ttlStart
	found       *store.Node // what a GET asks for, if that has been looked up
	started     time.Time
	read        time.Duration // until it was parsed
	executed    time.Duration // until the log or the quorum had answered; 0 if neither was asked
	timing      Timing        // of a write
	status      int           // 0 for a watch
	password    time.Duration // that the check of one took, after read; 0 if it was remembered
	client      *traffic.Client
	sent        int64 // bytes of the answer
}

// user is the name that the client has proved, if any.
func (p *progress) user() string {
	if p.client == nil {
		return ""
	}
	return p.client.User
}

// observe reports an answered request to the observer, and to the log if it was slow.
func (h *handler) observe(r *http.Request, p *progress, quorum bool) {
	p.client.Transferred(requestBytes(r) + int(p.sent))
	if p.status == 0 {
		return
	}
	method := r.Method
	if quorum && method == http.MethodGet {
		method = quorumGet
	}
	took := h.Now().Sub(p.started)
	h.keysAnswered(method, p.status, took)
	if h.Tracer != nil {
		route := keysRoute
		if p.raw {
			route = rawRoute
		}
		h.trace(r, route, p, took)
	}
	h.logIfSlow(r, p, took)
}

func (h *handler) logIfSlow(r *http.Request, p *progress, took time.Duration) {
	if h.slow.Is(took) {
		h.Observer.Slow()
		h.slow.Write(func() []zap.Field { return slowRequest(r, p, took) })
	}
}

// slowRequest says where the time went.
func slowRequest(r *http.Request, p *progress, took time.Duration) []zap.Field {
	fields := []zap.Field{
		zap.String("method", r.Method), zap.String("path", r.URL.Path[:min(len(r.URL.Path), slowlog.MaxName)]),
		zap.String("remote", r.RemoteAddr), zap.Int("status", p.status),
		zap.Duration("took", took), zap.Duration("request", p.read),
	}
	if p.client != nil && p.client.User != "" {
		fields = append(fields, zap.String("user", p.client.User))
	}
	if p.password > 0 {
		fields = append(fields, zap.Duration("password", p.password))
	}
	if p.timing != (Timing{}) {
		fields = append(fields, zap.Duration("queue", p.timing.Queue), zap.Duration("fsync+network", p.timing.Commit), zap.Duration("apply", p.timing.Apply))
	} else if p.status >= http.StatusInternalServerError {
		fields = append(fields, slowlog.Unanswered())
	}
	if p.executed > 0 {
		fields = append(fields, zap.Duration("log", p.executed-p.read-p.password))
	}
	return append(fields, zap.Duration("encode", took-max(p.read+p.password, p.executed)))
}

// observed tells the observer of a route that is not the keys'.
func (h *handler) observed(route string, f http.HandlerFunc) http.HandlerFunc {
	answered := h.Observer.Route(route)
	return func(w http.ResponseWriter, r *http.Request) {
		method, began := r.Method, time.Now()
		s := &statusWriter{ResponseWriter: w, status: http.StatusOK}
		f(s, r)
		answered(method, s.status, time.Since(began))
		if h.Tracer != nil {
			h.trace(r, chi.RouteContext(r.Context()).RoutePattern(), &progress{started: began, status: s.status}, time.Since(began))
		}
	}
}

// statusWriter remembers the status.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader notes the status.
func (s *statusWriter) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController through.
func (s *statusWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }
