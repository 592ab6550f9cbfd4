package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// probe is one of the checks behind etcd 3.5's /livez and /readyz, under its name there.
type probe struct {
	name  string
	check func(context.Context) error
}

// probePatience is how long a probe waits for what may come at any moment.
const probePatience = time.Second

// live are the checks of /livez. Kubernetes restarts a member that fails one, so a member that still reads its log fails none.
func (h *handler) live() []probe {
	return []probe{{"serializable_read", passed}}
}

// ready are the checks of /readyz. Clients are kept away from a member that fails one.
func (h *handler) ready() []probe {
	return []probe{
		{"data_corruption", func(context.Context) error {
			alarms := h.alarms()
			if alarms.Corrupt {
				return errors.New("alarm activated: CORRUPT")
			}
			return alarms.Quarantine
		}},
		{"serializable_read", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, probePatience)
			defer cancel()
			return h.server.WaitReady(ctx)
		}},
		{"linearizable_read", func(ctx context.Context) error {
			if !h.server.Healthy() { // it would take the request timeout to notice
				return errors.New("writes cannot succeed now")
			}
			return h.server.ReadBarrier(ctx)
		}},
		{"non_learner", func(context.Context) error {
			if h.alarms().Standby {
				return errors.New("not supported for learner")
			}
			return nil
		}},
	}
}

func passed(context.Context) error { return nil }

// serveProbes answers root with all checks but those in the parameter exclude, and root/NAME with one.
func serveProbes(root string, all []probe) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		query, one := r.URL.Query(), strings.Trim(strings.TrimPrefix(r.URL.Path, root), "/")
		var said strings.Builder
		found, failed := one == "", false
		for _, p := range all {
			if one != "" && p.name != one || one == "" && slices.Contains(query["exclude"], p.name) {
				continue
			}
			found = true
			if err := p.check(r.Context()); err != nil {
				failed = true
				fmt.Fprintf(&said, "[-]%s failed: %v\n", p.name, err)
			} else {
				fmt.Fprintf(&said, "[+]%s ok\n", p.name)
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
		w.Header()["Content-Type"] = typeText
		_, _ = io.WriteString(w, said.String()+"ok\n")
	}
}
