package metrics

// V3State is what a scrape reads of the v3 API and etcd has no metric for.
type V3State struct {
	Leases  int64
	Alarms  int  // kinds of alarms that wait to be disarmed
	Shares  int  // directories that belong to both APIs
	NoSpace bool // writes are refused, for the quota or for the disk
}

// ShowV3 adds what read returns at each scrape. It is called once.
func (m *Metrics) ShowV3(read func() V3State) {
	m.onScrape(func(to samples) {
		now := read()
		to.gauge(v3Leases, float64(now.Leases))
		to.gauge(v3NoSpace, number(now.NoSpace))
		to.gauge(v3Alarms, float64(now.Alarms))
		to.gauge(shares, float64(now.Shares))
	})
}

var (
	v3Leases  = describe("pando_v3_leases", "Number of v3 leases.")
	v3NoSpace = describe("pando_v3_no_space",
		"1 while v3 writes are refused because the quota, the memory for keys or the disk is full, else 0.")
	v3Alarms = describe("pando_v3_raised_alarms",
		"Number of alarm types (NOSPACE and CORRUPT) that are active, from 0 to 2. Only alarms that a client "+
			"or etcd has raised are counted, not those that Pando raises itself.")
	shares = describe("pando_shares",
		"Number of v2 directories that are shared with the v3 API, so that both APIs see the same keys.")
)
