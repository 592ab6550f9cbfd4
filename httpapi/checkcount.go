package httpapi

import (
	"context"
	"net/http"
	"strings"
)

// HealthObserver is what an Observer implements to count health checks, too.
type HealthObserver interface {
	// Health is called for each answer of /health.
	Health(ok bool)
	// Probed is called for each check of a kind: livez or readyz.
	Probed(kind, name string, ok bool)
}

// countHealth counts the answers of /health.
func countHealth(o Observer, serve http.HandlerFunc) http.HandlerFunc {
	counter, ok := o.(HealthObserver)
	if !ok {
		return serve
	}
	return func(w http.ResponseWriter, r *http.Request) {
		answer := &healthAnswer{ResponseWriter: w, ok: true}
		serve(answer, r)
		counter.Health(answer.ok)
	}
}

type healthAnswer struct {
	http.ResponseWriter
	ok bool
}

// WriteHeader notes the outcome.
func (a *healthAnswer) WriteHeader(status int) {
	a.ok = status == http.StatusOK
	a.ResponseWriter.WriteHeader(status)
}

// countProbes has the checks below root count their outcomes.
func countProbes(o Observer, root string, checks []probe) {
	counter, ok := o.(HealthObserver)
	if !ok {
		return
	}
	for i, p := range checks {
		checks[i].check = func(ctx context.Context) error {
			err := p.check(ctx)
			counter.Probed(strings.TrimPrefix(root, "/"), p.name, err == nil)
			return err
		}
	}
}
