package proxy

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"pando/test/harness/generated"
)

// TestReferencePage: docs/reference/metrics.md has what a proxy serves.
func TestReferencePage(t *testing.T) {
	m, r := newMetrics(), httptest.NewRequest(http.MethodGet, "/", nil)
	m.come(r)
	m.answered(r, &http.Response{}, time.Now())
	m.drop(r, noEndpoints)
	all, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all = slices.DeleteFunc(all, func(f *dto.MetricFamily) bool {
		return strings.HasPrefix(f.GetName(), "go_") || strings.HasPrefix(f.GetName(), "process_")
	})
	generated.Section(t, "../../../docs/reference/metrics.md", "A proxy's metrics", generated.Metrics(all))
}
