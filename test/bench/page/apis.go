package page

import (
	"pando/test/bench/record"
)

// apiMeasures and apiLoads name the rows of APIs for readers.
var (
	apiMeasures = []struct{ measure, name string }{
		{"tls", "v2, TLS"}, {"v3", "v3"}, {"v3-tls", "v3, TLS"}, {"v3-large", "v3, TLS"}, {"v3-three", "v3, TLS, three nodes"},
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
