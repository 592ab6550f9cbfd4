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
		"Time when the backup at --backup-url was last confirmed to contain all committed writes. Only the "+
			"leader updates this value. It is 0 if this member has never done so.")
	offsiteInterval = describe("pando_offsite_interval_seconds",
		"Time between two uploads to --backup-url, or 0 if that flag is not set.")
	offsiteFailures = describe("pando_offsite_failures_total",
		"Failures of the continuous backup to --backup-url, by the step that failed.", "step")

	backupSuccess = describe("pando_backup_last_success_timestamp_seconds",
		"Time of the last scheduled backup that succeeded, or 0 if none has. If the data is unchanged, "+
			"verifying the previous backup file counts as a success.")
	backupInterval = describe("pando_backup_interval_seconds",
		"Time between scheduled backups, or 0 if they are turned off.")
	backupFailures = describe("pando_backup_failures_total", "Scheduled backups that failed.")
)
