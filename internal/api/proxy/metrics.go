package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// What a request was dropped for: values of the label proxying_error (docs/dev/spec/cluster.md, section 7).
const (
	noEndpoints   = "zero_endpoints"
	sendingFailed = "failed_sending_request"
	noResponse    = "failed_getting_response"
)

// metrics are etcd's for a proxy, and those of the process.
type metrics struct {
	handler  http.Handler
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	handled  *prometheus.CounterVec
	dropped  *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newMetrics() *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_proxy_" + name, Help: help}, labels)
	}
	m := &metrics{
		requests: counter("requests_total", "Requests received, by method.", "method"),
		handled: counter("handled_total",
			"Requests that the proxy forwarded and got a response to, by method and status.", "method", "code"),
		dropped: counter("dropped_total",
			"Requests for which the proxy got no response from any member, by method and reason.", "method", "proxying_error"),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "etcd_proxy_handling_duration_seconds", Help: "Time until a member's response started to arrive, by method.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 13),
		}, []string{"method"}),
	}
	m.registry = prometheus.NewRegistry()
	m.registry.MustRegister(m.requests, m.handled, m.dropped, m.duration,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.handler = promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
	return m
}

func (m *metrics) come(r *http.Request) { m.requests.WithLabelValues(method(r)).Inc() }

func (m *metrics) answered(r *http.Request, resp *http.Response, began time.Time) {
	m.handled.WithLabelValues(method(r), strconv.Itoa(resp.StatusCode)).Inc()
	if !isWatch(r) {
		m.duration.WithLabelValues(method(r)).Observe(time.Since(began).Seconds())
	}
}

func (m *metrics) drop(r *http.Request, why string) { m.dropped.WithLabelValues(method(r), why).Inc() }

// method keeps the label's values few, whatever clients send.
func method(r *http.Request) string {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete:
		return r.Method
	}
	return "other"
}

// serve responds to a scrape. Its text format stays at version 0.0.4, like a member's, although
// Prometheus 3 prefers 1.0.0.
func (m *metrics) serve(w http.ResponseWriter, r *http.Request) {
	r.Header.Set("Accept", strings.ReplaceAll(r.Header.Get("Accept"), "version=1.0.0", "version=0.0.4"))
	m.handler.ServeHTTP(w, r)
}
