package metrics

// ShowAudit adds what dropped returns at each scrape: the records that the history and that
// --audit-log have lost. It is called once.
func (m *Metrics) ShowAudit(dropped func() (history, log uint64)) {
	m.onScrape(func(to samples) {
		history, log := dropped()
		to.counter(auditDropped, history, "history")
		to.counter(auditDropped, log, "audit-log")
	})
}

var auditDropped = describe("pando_audit_dropped_records_total",
	"Audit records that were lost because their destination was full or too slow.", "destination")
