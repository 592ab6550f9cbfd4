package keysapi

import (
	"context"
	"net/http"

	"pando/httpapi/internal/wire"
)

// errNoLeader refuses what only a member with a leader can answer. Proxies and clients know the text.
var errNoLeader = &wire.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: no leader"}

// ledFor returns the context with which a watch ends. Heartbeats tell a client that its watch is
// current, and a member without a leader cannot know that. Other watches wait there, as in etcd.
func (h *Handler) ledFor(a *additions) context.Context {
	if a.heartbeat > 0 {
		return h.server.Led()
	}
	return context.Background()
}

// refuseWithoutLeader refuses a watch with heartbeats. An EventSource gives up for good at any
// status but 200, so one that comes back gets an empty stream, and tries again.
func refuseWithoutLeader(w http.ResponseWriter, r *http.Request, a *additions) error {
	if !a.events || r.Header.Get("Last-Event-ID") == "" {
		return errNoLeader
	}
	w.Header()["Content-Type"], w.Header()["Cache-Control"] = typeEvents, noCache
	return nil
}
