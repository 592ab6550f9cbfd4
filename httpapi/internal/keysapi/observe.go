package keysapi

import (
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/httpapi/internal/wire"
	"pando/internal/logging"
	"pando/internal/security/traffic"
	"pando/raft"
)

// quorumGet is the method that etcd's metrics have for quorum reads.
const quorumGet = "QGET"

// progress is when a request on the keys API reached which step, for metrics and the log of slow
// requests.
type progress struct {
	started  time.Time
	parsed   time.Duration // until it was parsed
	executed time.Duration // until the log or the quorum had answered; 0 if neither was asked
	timing   raft.Timing   // of a write
	status   int           // 0 for a watch
	password time.Duration // how long the check of the password took; 0 if it was remembered
	client   *traffic.Client
	sent     int64 // bytes of the answer
}

// user is the name that the client has proved, if any.
func (p *progress) user() string {
	if p.client == nil {
		return ""
	}
	return p.client.User
}

// observe reports an answered request to the observer, and to the log if it was slow.
func (q *request) observe() {
	q.client.Transferred(requestBytes(q.r) + int(q.sent))
	if q.status == 0 {
		return
	}
	method := q.r.Method
	if method == http.MethodGet && q.cmd.Quorum { // also on /v2/raw, and if the request is malformed
		method = quorumGet
	}
	took := q.Now().Sub(q.started)
	q.answered(method, q.status, took)
	if q.Tracer != nil {
		q.trace(q.r, q.route, &q.progress, took)
	}
	q.logIfSlow(q.r, &q.progress, took)
}

func (h *Handler) logIfSlow(r *http.Request, p *progress, took time.Duration) {
	if h.slow.Is(took) {
		h.Observer.Slow()
		h.slow.Write(func() []zap.Field { return slowRequest(r, p, took) })
	}
}

// slowRequest says where the time went.
func slowRequest(r *http.Request, p *progress, took time.Duration) []zap.Field {
	fields := []zap.Field{
		zap.String("method", r.Method), zap.String("path", r.URL.Path[:min(len(r.URL.Path), logging.MaxText)]),
		zap.String("remote", r.RemoteAddr), zap.Int("status", p.status),
		zap.Duration("took", took), zap.Duration("request", p.parsed),
	}
	if p.client != nil && p.client.User != "" {
		fields = append(fields, zap.String("user", p.client.User))
	}
	if p.password > 0 {
		fields = append(fields, zap.Duration("password", p.password))
	}
	if p.timing != (raft.Timing{}) {
		fields = append(fields, zap.Duration("queue", p.timing.Queue), zap.Duration("fsync+network", p.timing.Commit), zap.Duration("apply", p.timing.Apply))
	} else if p.status >= http.StatusInternalServerError {
		fields = append(fields, logging.Unanswered())
	}
	if p.status >= http.StatusInternalServerError { // the recent warnings list the failure
		fields = append(fields, logging.MarkOmit)
	}
	if p.executed > 0 {
		fields = append(fields, zap.Duration("log", p.executed-p.parsed-p.password))
	}
	return append(fields, zap.Duration("encode", took-max(p.parsed+p.password, p.executed)))
}

// trace sends the span of a request, with the same stages as the line about a slow request.
func (h *Handler) trace(r *http.Request, route string, p *progress, took time.Duration) {
	span := wire.StartSpan(h.Tracer, r, route, p.started)
	if span == nil {
		return
	}
	span.Stage("request", 0, p.parsed)
	admitted := p.parsed + p.password
	if p.password > 0 {
		span.Stage("password", p.parsed, admitted)
	}
	if p.executed > 0 {
		span.Stage("log", admitted, p.executed)
	}
	if t := p.timing; t != (raft.Timing{}) {
		span.WriteStages(t.Queue, t.Commit, t.Apply, p.executed)
	}
	span.Stage("encode", max(admitted, p.executed), took)
	wire.EndSpan(span, r, route, p.status, took)
}

// requestBytes is about how long a request is without its header fields.
func requestBytes(r *http.Request) int { return len(r.RequestURI) + int(max(r.ContentLength, 0)) }
