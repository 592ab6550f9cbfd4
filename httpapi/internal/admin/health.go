package admin

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/member/health"
)

// Health serves /health, /livez and /readyz.
type Health struct {
	Server   member
	Alarms   func() health.Alarms
	Observer Observer
}

// Observer is the part of httpapi.Observer that Health uses.
type Observer interface {
	// Health is called for each answer of /health.
	Health(ok bool)
	// Probed is called for each check of a kind: livez or readyz.
	Probed(kind, name string, ok bool)
}

// Serve answers /health: docs/dev/spec/cluster.md, section 6. A header says which members are not Pando, if
// that has consequences. As in etcd 3.5, exclude names an alarm that does not count, and with
// serializable=true a member needs no leader.
func (h *Health) Serve(w http.ResponseWriter, r *http.Request) {
	if others := h.Server.NotPando(); others != nil {
		w.Header()["X-Pando-Mixed-With"] = []string{cmp.Or(strings.Join(others, ", "), "nobody any more")}
	}
	query, alarms := r.URL.Query(), h.Alarms()
	if alarms.MembersDiffer {
		w.Header()["X-Pando-Alarm"] = []string{"CORRUPT"}
	}
	reason := worstAlarm(alarms, query["exclude"])
	alarmed := reason != ""
	if !alarmed && query.Get("serializable") != "true" {
		reason = h.whyNotServing(r.Context())
	}
	h.Observer.Health(reason == "")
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
	w.Header()["Content-Type"] = wire.TypeText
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
func (h *Health) whyNotServing(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, healthPatience)
	defer cancel()
	if h.Server.Leader() != 0 {
		_ = h.Server.WaitReady(ctx) // the last moments of a start; if they last, it is not healthy
	}
	switch healthy := h.Server.Healthy(); {
	case !healthy && h.Server.Leader() == 0:
		return "RAFT NO LEADER"
	case !healthy:
		return "RAFT CANNOT WRITE"
	case h.Server.ReadBarrier(ctx) != nil:
		return "RAFT CANNOT READ"
	}
	return ""
}

// worstAlarm is the reason for the alarm that makes this member unhealthy, "" if there is none but those
// excluded.
func worstAlarm(a health.Alarms, excluded []string) string {
	switch {
	case (a.Quarantine != nil || a.Corrupt) && !slices.Contains(excluded, "CORRUPT"):
		return "ALARM CORRUPT"
	case a.NoSpace && !slices.Contains(excluded, "NOSPACE"):
		return "ALARM NOSPACE"
	}
	return ""
}
