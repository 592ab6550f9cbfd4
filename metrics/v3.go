package metrics

import "github.com/prometheus/client_golang/prometheus"

// V3State is what a scrape reads of the v3 API and etcd has no metric for.
type V3State struct {
	Leases  int64
	Alarms  int  // kinds of alarms that wait to be disarmed
	Shares  int  // directories that belong to both APIs
	NoSpace bool // writes are refused, for the quota or for the disk
}

// ShowV3 adds what read returns at each scrape. It is called once.
func (m *Metrics) ShowV3(read func() V3State) { m.registry.MustRegister(v3State(read)) }

var (
	v3Leases  = describe("pando_v3_leases", "Leases of the v3 API.")
	v3NoSpace = describe("pando_v3_no_space", "1 while v3 writes are refused for the quota or the disk, else 0.")
	v3Alarms  = describe("pando_v3_raised_alarms", "Kinds of alarms that a client or an etcd has raised, and nobody has disarmed.")
	shares    = describe("pando_shares", "Directories that belong to both APIs.")
)

type v3State func() V3State

// Describe implements prometheus.Collector.
func (v3State) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{v3Leases, v3NoSpace, v3Alarms, shares} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (read v3State) Collect(to chan<- prometheus.Metric) {
	now := read()
	to <- prometheus.MustNewConstMetric(v3Leases, prometheus.GaugeValue, float64(now.Leases))
	to <- prometheus.MustNewConstMetric(v3NoSpace, prometheus.GaugeValue, number(now.NoSpace))
	to <- prometheus.MustNewConstMetric(v3Alarms, prometheus.GaugeValue, float64(now.Alarms))
	to <- prometheus.MustNewConstMetric(shares, prometheus.GaugeValue, float64(now.Shares))
}
