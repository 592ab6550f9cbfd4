package httpapi

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/etcdversion"
)

// notDecided is the cluster's version before the first election.
const notDecided = "not_decided"

var typeText = []string{"text/plain; charset=utf-8"}

// serveVersion answers on both ports, at any time: docs/dev/spec/cluster.md, section 5. A client port that serves the v3 API, too,
// says the version of that: programs choose by it how they speak v3, and those of v2 do not ask.
func serveVersion(s Server, v3 func() string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		server, cluster := etcdversion.Server, s.View().ClusterVersion()
		if v3 != nil && v3() != "" {
			server = v3()
			if cluster != "" {
				cluster = server[:strings.LastIndex(server, ".")+1] + "0" // it has no patch level
			}
		}
		w.Header()["Content-Type"] = typeJSON
		_, _ = io.WriteString(w, `{"etcdserver":"`+server+`","etcdcluster":"`+cmp.Or(cluster, notDecided)+`"}`)
	}
}

// Alarms is what /health and /readyz have to know about a member, besides whether it can write.
type Alarms struct {
	NoSpace       bool  // the v3 API has no room for keys, or a client has raised NOSPACE
	Corrupt       bool  // a client or an etcd has raised CORRUPT
	MembersDiffer bool  // some member's data differs from another's
	Quarantine    error // why this member serves no keys; nil if it does
	Standby       bool  // it is a learner that waits to be promoted
	FromEtcd3     bool  // its directory was etcd 3's, so probes expect the body of that
	// EtcdVersion is the version of that etcd, such as "3.4.0". The default is 3.5.
	EtcdVersion string
}

// serveHealth answers /health: docs/dev/spec/cluster.md, section 6. A header says which members are not Pando, if
// that has consequences. As in etcd 3.5, exclude names an alarm that does not count, and with
// serializable=true a member needs no leader.
func (h *handler) serveHealth(w http.ResponseWriter, r *http.Request) {
	if others := h.server.NotPando(); others != nil {
		w.Header()["X-Pando-Mixed-With"] = []string{cmp.Or(strings.Join(others, ", "), "nobody any more")}
	}
	query, alarms := r.URL.Query(), h.Alarms()
	if alarms.MembersDiffer {
		w.Header()["X-Pando-Alarm"] = []string{"CORRUPT"}
	}
	reason := alarms.worst(query["exclude"])
	alarmed := reason != ""
	if !alarmed && query.Get("serializable") != "true" {
		reason = h.whyNotServing(r.Context())
	}
	if counter, ok := h.Observer.(HealthObserver); ok {
		counter.Health(reason == "")
	}
	healthy := strconv.FormatBool(reason == "")
	body := `{"health": "` + healthy + `"}` // etcd 2.3's, which scripts compare byte for byte
	switch {
	case alarms.FromEtcd3 && reason == "":
		body = healthyBodyOf(alarms.EtcdVersion)
	case alarms.FromEtcd3:
		body = `{"health":"false","reason":"` + reason + `"}`
	case alarmed, reason != "" && (query.Has("exclude") || query.Has("serializable")):
		body = `{"health": "false", "reason": "` + reason + `"}`
	}
	if reason != "" {
		http.Error(w, body, http.StatusServiceUnavailable)
		return
	}
	w.Header()["Content-Type"] = typeText
	_, _ = io.WriteString(w, body)
}

// healthyBodyOf returns the body that a version of etcd 3 sends while it is healthy.
func healthyBodyOf(version string) string {
	switch minor, _, _ := strings.Cut(strings.TrimPrefix(version, "3."), "."); minor {
	case "0", "1", "2":
		return `{"health": "true"}`
	case "3", "4":
		return `{"health":"true"}`
	}
	return `{"health":"true","reason":""}`
}

// healthPatience is how long /health waits for a linearizable read.
const healthPatience = 3 * time.Second

// whyNotServing is "" if this member takes writes and answers linearizable reads. A member can know
// its leader and still be cut off from it, or wait for a snapshot that does not come.
func (h *handler) whyNotServing(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, healthPatience)
	defer cancel()
	if h.server.Leader() != 0 {
		_ = h.server.WaitReady(ctx) // the last moments of a start; if they last, it is not healthy
	}
	switch healthy := h.server.Healthy(); {
	case !healthy && h.server.Leader() == 0:
		return "RAFT NO LEADER"
	case !healthy:
		return "RAFT CANNOT WRITE"
	case h.server.ReadBarrier(ctx) != nil:
		return "RAFT CANNOT READ"
	}
	return ""
}

// worst is the reason for the alarm that makes this member unhealthy, "" if there is none but those
// excluded.
func (a Alarms) worst(excluded []string) string {
	switch {
	case (a.Quarantine != nil || a.Corrupt) && !slices.Contains(excluded, "CORRUPT"):
		return "ALARM CORRUPT"
	case a.NoSpace && !slices.Contains(excluded, "NOSPACE"):
		return "ALARM NOSPACE"
	}
	return ""
}

// allow refuses other methods than those given.
func allow(f http.HandlerFunc, methods ...string) http.HandlerFunc {
	allowed := only(methods...)
	return func(w http.ResponseWriter, r *http.Request) {
		if allowed(w, r) {
			f(w, r)
		}
	}
}
