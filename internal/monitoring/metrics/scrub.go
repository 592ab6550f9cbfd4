package metrics

import "time"

// ShowScrubs has each scrape call read, which shows each part of the data directory and returns when
// the last scrub was completed. It is called once.
func (m *Metrics) ShowScrubs(read func(show func(part string, damaged bool, healed uint64)) time.Time) {
	m.onScrape(func(to samples) {
		completed := read(func(part string, damaged bool, healed uint64) {
			to.gauge(damagedParts, number(damaged), part)
			to.counter(healedParts, healed, part)
		})
		to.gauge(scrubbed, float64(completed.UnixMilli())/1000)
	})
}

var (
	damagedParts = describe("pando_damaged",
		"1 while a part of this member's data on disk is known to be damaged, else 0.", "part")
	healedParts = describe("pando_scrub_healed_total", "Times that a scrub has replaced damaged files.", "part")
	scrubbed    = describe("pando_scrub_completed_timestamp_seconds",
		"Time when this process last completed a scrub, or 0 if it has not. A scrub is a periodic check of "+
			"the member's files for damage.")
)
