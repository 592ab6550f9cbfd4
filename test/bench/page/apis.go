package page

import (
	"fmt"

	"pando/test/bench/record"
)

// apiMeasures and apiLoads name the rows of APIs for readers.
var (
	apiMeasures = []struct{ measure, name string }{
		{"tls", "v2, TLS"}, {"v3", "v3"}, {"v3-tls", "v3, TLS"}, {"v3-large", "v3, TLS"},
		{"v3-ports", "v3, TLS, `--listen-client-http-urls`"}, {"v3-three", "v3, TLS, three nodes"},
	}
	apiLoads = []struct{ workload, name string }{
		{"put", "put"}, {"get", "get"}, {"txn", "Kubernetes' update of 2 KB"}, {"watch-one", "an event of 2 KB, 500 streams"},
		{"renew", "renewal of a lease"}, {"lease", "grant, put and revoke"}, {"page", "page of 500"}, {"count", "count"},
	}
)

// APIs is the table of the v3 API and of TLS; nothing if neither was measured.
func (v *view) APIs() string {
	t := newTable("", "", "requests/s", "CPU per request", "p50", "p99", "ratio")
	for _, m := range apiMeasures {
		for _, l := range apiLoads {
			name := m.name + ": " + l.name
			of := func(value string) record.Figure {
				return record.Figure{Measure: m.measure, Value: l.workload + "-" + value}
			}
			for _, s := range v.subjects {
				if v.Spread(s, of("rate")).Rounds == 0 {
					continue
				}
				row := []string{name, s}
				for _, c := range loadColumns[:4] {
					row = append(row, c.show.spread(v.Spread(s, of(c.value))))
				}
				var ratio string
				if s != record.Pando {
					ratio = number.spread(v.Ratio(record.Pando, s, of("cpu-us")))
				}
				t.add(append(row, ratio)...)
				name = ""
			}
		}
	}
	return t.String()
}

// shareTargets bound Pando's CPU per request, as a share of etcd's in the same round.
var shareTargets = []struct {
	what, measure, workload string
	floor, goal             float64
}{
	{"v2 GET", "tls", "get", 0.52, 0.35},
	{"v2 PUT", "tls", "put", 0.55, 0.35},
	{"v3 put", "v3-tls", "put", 0.42, 0.25},
	{"v3 put, with a port for HTTP", "v3-ports", "put", 0.80, 0.50},
	{"v3 linearizable get", "v3-tls", "get", 0.30, 0.15},
	{"Kubernetes' update", "v3-tls", "txn", 0.50, 0.33},
	{"an event", "v3-tls", "watch-one", 0.50, 0.33},
	{"renewal of a lease", "v3-tls", "renew", 0.60, 0.33},
	{"grant, put and revoke", "v3-tls", "lease", 0.35, 0.20},
	{"three nodes: put", "v3-three", "put", 0.65, 0.40},
	{"three nodes: renewal", "v3-three", "renew", 0.50, 0.33},
	{"page of 500", "v3-large", "page", 0.25, 0},
	{"count", "v3-large", "count", 0.05, 0},
}

// ShareTargets is the table of what has to hold over TLS. The ratios themselves are in APIs.
func (v *view) ShareTargets() string {
	t := newTable("", "beside", "floor", "goal", "reached")
	for _, q := range shareTargets {
		for _, s := range v.subjects {
			share := v.Ratio(record.Pando, s, record.Figure{Measure: q.measure, Value: q.workload + "-cpu-us"})
			if s == record.Pando || share.Rounds == 0 {
				continue
			}
			goal, reached := "", "**no**"
			if q.goal > 0 {
				goal = fmt.Sprintf("%.2f", q.goal)
			}
			switch {
			case share.Median <= q.goal:
				reached = "goal"
			case share.Median <= q.floor:
				reached = "floor"
			}
			t.add(q.what, s, fmt.Sprintf("%.2f", q.floor), goal, reached)
		}
	}
	return t.String()
}
