package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// BackupState is what a scrape reads of the scheduled backups. It is zero if there are none.
type BackupState struct {
	Every    time.Duration
	Success  time.Time
	Failures uint64
}

// ShowBackups adds what read returns at each scrape. It is called once.
func (m *Metrics) ShowBackups(read func() BackupState) { m.registry.MustRegister(backupState(read)) }

var (
	backupSuccess = describe("pando_backup_last_success_timestamp_seconds",
		"When a verified scheduled backup was last known to hold the current data; 0 if never.")
	backupInterval = describe("pando_backup_interval_seconds", "Time between scheduled backups; 0 if there are none.")
	backupFailures = describe("pando_backup_failures_total", "Scheduled backups that failed.")
)

type backupState func() BackupState

// Describe implements prometheus.Collector.
func (backupState) Describe(to chan<- *prometheus.Desc) {
	to <- backupSuccess
	to <- backupInterval
	to <- backupFailures
}

// Collect implements prometheus.Collector.
func (read backupState) Collect(to chan<- prometheus.Metric) {
	now, success := read(), 0.0
	if !now.Success.IsZero() {
		success = float64(now.Success.UnixMilli()) / 1000
	}
	to <- prometheus.MustNewConstMetric(backupSuccess, prometheus.GaugeValue, success)
	to <- prometheus.MustNewConstMetric(backupInterval, prometheus.GaugeValue, now.Every.Seconds())
	to <- prometheus.MustNewConstMetric(backupFailures, prometheus.CounterValue, float64(now.Failures))
}
