package metrics

import "github.com/prometheus/client_golang/prometheus"

// ShowAudit adds what dropped returns at each scrape: the records that the history and that
// --audit-log have lost. It is called once.
func (m *Metrics) ShowAudit(dropped func() (history, log uint64)) {
	m.registry.MustRegister(auditState(dropped))
}

var auditDropped = describe("pando_audit_dropped_records_total",
	"Audit records that were lost because their destination was full or too slow.", "destination")

type auditState func() (history, log uint64)

// Describe implements prometheus.Collector.
func (auditState) Describe(to chan<- *prometheus.Desc) { to <- auditDropped }

// Collect implements prometheus.Collector.
func (read auditState) Collect(to chan<- prometheus.Metric) {
	history, log := read()
	to <- prometheus.MustNewConstMetric(auditDropped, prometheus.CounterValue, float64(history), "history")
	to <- prometheus.MustNewConstMetric(auditDropped, prometheus.CounterValue, float64(log), "audit-log")
}
