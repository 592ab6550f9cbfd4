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

var (
	backupSuccess = describe("pando_backup_last_success_timestamp_seconds",
		"When a verified scheduled backup was last known to hold the current data; 0 if never.")
	backupInterval = describe("pando_backup_interval_seconds", "Time between scheduled backups; 0 if there are none.")
	backupFailures = describe("pando_backup_failures_total", "Scheduled backups that failed.")
)
