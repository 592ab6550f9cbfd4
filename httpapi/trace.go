package httpapi

import (
	"net/http"
	"time"

	"pando/internal/history/tracing"
)

// trace sends the span of an answered request, if it is sampled. route names it without keys, names
// or IDs. Only the keys API has stages: those of the line about a slow request.
func (h *handler) trace(r *http.Request, route string, p *progress, took time.Duration) {
	method := "HTTP" // a client's own words do not become names of spans
	for _, known := range []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete} {
		if r.Method == known {
			method = known
		}
	}
	parent := tracing.Parent{Traceparent: r.Header.Get("Traceparent"), Tracestate: r.Header.Get("Tracestate")}
	span := h.Tracer.Start(method+" "+route, parent, p.started)
	if span == nil {
		return
	}
	if route == keysRoute || route == rawRoute {
		span.Stage("request", 0, p.read)
		admitted := p.read + p.password
		if p.password > 0 {
			span.Stage("password", p.read, admitted)
		}
		if p.executed > 0 {
			span.Stage("log", admitted, p.executed)
		}
		if t := p.timing; t != (Timing{}) {
			span.WriteStages(t.Queue, t.Commit, t.Apply, p.executed)
		}
		span.Stage("encode", max(admitted, p.executed), took)
	}
	span.Set(tracing.Text("http.request.method", r.Method), tracing.Text("http.route", route), tracing.Text("url.path", r.URL.Path),
		tracing.Text("client.address", clientOf(r)), tracing.Number("http.response.status_code", p.status))
	span.End(took, p.status >= http.StatusInternalServerError)
}
