package metrics

// ShowRepairs adds the number of repairs for each cause, as read at each scrape. It is called once.
func (m *Metrics) ShowRepairs(read func() map[string]uint64) {
	m.onScrape(func(to samples) { to.counters(repairs, read()) })
}

var repairs = describe("pando_repairs_total",
	"Times that this member has replaced its damaged or lost data with a copy from the cluster (see "+
		"--repair). The count survives restarts.", "cause")
