package proxy

import (
	"net/http/httptest"
	"testing"
)

func TestMetricsKeepTheirFormatForPrometheus3(t *testing.T) {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/metrics", nil)
	r.Header.Set("Accept", "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3")
	(&Proxy{metrics: newMetrics()}).ServeHTTP(w, r)
	if got := w.Header().Get("Content-Type"); got != "text/plain; version=0.0.4; charset=utf-8; escaping=allow-utf-8" {
		t.Error(got)
	}
}
