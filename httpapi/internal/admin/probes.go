package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/httpapi/internal/wire"
)

// probes are the checks behind etcd 3.5's /livez and /readyz, under their names there.
var probes = map[string][]string{
	"/livez":  {"serializable_read"},
	"/readyz": {"data_corruption", "serializable_read", "linearizable_read", "non_learner"},
}

// probePatience is how long a probe waits for what may come at any moment.
const probePatience = time.Second

// probe runs one check. Clients are kept away from a member that fails one of readyz.
func (h *Health) probe(ctx context.Context, kind, name string) error {
	switch {
	case kind == "livez": // Kubernetes would restart a member that still reads its log
	case name == "data_corruption":
		alarms := h.Alarms()
		if alarms.Corrupt {
			return errors.New("alarm activated: CORRUPT")
		}
		return alarms.Quarantine
	case name == "serializable_read":
		ctx, cancel := context.WithTimeout(ctx, probePatience)
		defer cancel()
		return h.Server.WaitReady(ctx)
	case name == "linearizable_read":
		if !h.Server.Healthy() { // it would take the request timeout to notice
			return errors.New("writes cannot succeed now")
		}
		return h.Server.ReadBarrier(ctx)
	case name == "non_learner" && h.Alarms().Standby:
		return errors.New("not supported for learner")
	}
	return nil
}

// ServeProbes answers /KIND with all checks but those in the parameter exclude, and /KIND/NAME with one.
func (h *Health) ServeProbes(w http.ResponseWriter, r *http.Request) {
	kind, one, _ := strings.Cut(strings.Trim(r.URL.Path, "/"), "/")
	query := r.URL.Query()
	var said strings.Builder
	found, failed := one == "", false
	for _, name := range probes["/"+kind] {
		if one != "" && name != one || one == "" && slices.Contains(query["exclude"], name) {
			continue
		}
		found = true
		err := h.probe(r.Context(), kind, name)
		h.Observer.Probed(kind, name, err == nil)
		if err != nil {
			failed = true
			fmt.Fprintf(&said, "[-]%s failed: %v\n", name, err)
		} else {
			fmt.Fprintf(&said, "[+]%s ok\n", name)
		}
	}
	switch {
	case !found:
		http.NotFound(w, r)
		return
	case failed:
		http.Error(w, said.String(), http.StatusServiceUnavailable)
		return
	case !query.Has("verbose"):
		said.Reset()
	}
	w.Header()["Content-Type"] = wire.TypeText
	_, _ = io.WriteString(w, said.String()+"ok\n")
}
