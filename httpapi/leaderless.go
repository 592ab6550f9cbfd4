package httpapi

import (
	"context"
	"net/http"

	"pando/internal/ports/ability"
)

// ledFor returns the context with which a watch ends. Heartbeats tell a client that its watch is
// current, and a member without a leader cannot know that. Other watches wait there, as in etcd.
func (h *handler) ledFor(a *additions) context.Context {
	if s, ok := h.server.(ability.LedServer); ok && a != nil && a.heartbeat > 0 {
		return s.Led()
	}
	return context.Background()
}

// refuseWithoutLeader refuses a watch with heartbeats. An EventSource gives up for good at any
// status but 200, so one that comes back gets an empty stream, and tries again.
func refuseWithoutLeader(w http.ResponseWriter, r *http.Request, a *additions) error {
	if !a.events || r.Header.Get("Last-Event-ID") == "" {
		return &Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: no leader"}
	}
	w.Header()["Content-Type"], w.Header()["Cache-Control"] = typeEvents, noCache
	return nil
}
