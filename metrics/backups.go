package metrics

import "time"

// BackupState is what a scrape reads of the scheduled backups. It is zero if there are none.
type BackupState struct {
	Every    time.Duration
	Success  time.Time
	Failures uint64
}

// ShowBackups adds what read returns at each scrape. It is called once.
func (m *Metrics) ShowBackups(read func() BackupState) {
	m.onScrape(func(to samples) {
		now := read()
		to.gauge(backupSuccess, float64(max(now.Success.UnixMilli(), 0))/1000)
		to.gauge(backupInterval, now.Every.Seconds())
		to.counter(backupFailures, now.Failures)
	})
}

// OffsiteState is what a scrape reads of the backups in a bucket. It is zero without --backup-url.
type OffsiteState struct {
	Every    time.Duration
	Success  time.Time
	Failures map[string]uint64 // by step
}

// ShowOffsite adds what read returns at each scrape. It is called once.
func (m *Metrics) ShowOffsite(read func() OffsiteState) {
	m.onScrape(func(to samples) {
		now := read()
		to.gauge(offsiteSuccess, float64(max(now.Success.UnixMilli(), 0))/1000)
		to.gauge(offsiteInterval, now.Every.Seconds())
		for step, count := range now.Failures {
			to.counter(offsiteFailures, count, step)
		}
	})
}

var (
	offsiteSuccess = describe("pando_offsite_last_success_timestamp_seconds",
		"When this member, as leader, last knew that the bucket held all committed writes; 0 if never.")
	offsiteInterval = describe("pando_offsite_interval_seconds", "Time between uploads; 0 without --backup-url.")
	offsiteFailures = describe("pando_offsite_failures_total",
		"Failures of offsite backups: check, list, base, log, or conflict with another cluster.", "step")

	backupSuccess = describe("pando_backup_last_success_timestamp_seconds",
		"When a verified scheduled backup was last known to hold the current data; 0 if never.")
	backupInterval = describe("pando_backup_interval_seconds", "Time between scheduled backups; 0 if there are none.")
	backupFailures = describe("pando_backup_failures_total", "Scheduled backups that failed.")
)
