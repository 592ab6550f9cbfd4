package wire

import (
	"net/http"
	"time"

	"pando/internal/monitoring/tracing"
)

// StartSpan returns the span of an answered request, or nil if it is not sampled. route names the
// span without keys, names or IDs.
func StartSpan(tracer *tracing.Tracer, r *http.Request, route string, began time.Time) *tracing.Span {
	method := "HTTP" // a client's own words do not become names of spans
	for _, known := range []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete} {
		if r.Method == known {
			method = known
		}
	}
	parent := tracing.Parent{Traceparent: r.Header.Get("Traceparent"), Tracestate: r.Header.Get("Tracestate")}
	return tracer.Start(method+" "+route, parent, began)
}

// EndSpan describes the request in its span, and sends the span.
func EndSpan(span *tracing.Span, r *http.Request, route string, status int, took time.Duration) {
	span.Set(tracing.Text("http.request.method", r.Method), tracing.Text("http.route", route), tracing.Text("url.path", r.URL.Path),
		tracing.Text("client.address", ClientAddress(r)), tracing.Number("http.response.status_code", status))
	span.End(took, status >= http.StatusInternalServerError)
}
