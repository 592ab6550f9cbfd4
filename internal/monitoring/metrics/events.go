package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// slowRead is from where on the wait of a linearizable read counts as slow; etcd asks again then.
const slowRead = 500 * time.Millisecond

// events are etcd 3's counters of what happens seldom.
type events struct {
	roundTrips                *prometheus.HistogramVec
	lateHeartbeats            prometheus.Counter
	slowReads, failedReads    prometheus.Counter
	expiredLeases             prometheus.Counter
	healthy, unhealthy        prometheus.Counter
	probes                    *prometheus.CounterVec
	lastProbe                 *prometheus.GaugeVec
	receiving                 prometheus.Gauge
	snapshotsOut, snapshotsIn transfers
}

// transfers counts the snapshots of one direction, by member.
type transfers struct{ succeeded, failed *prometheus.CounterVec }

func (f factory) events() events {
	return events{
		roundTrips: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "etcd_network_peer_round_trip_time_seconds", Help: "Round trips to a member, without its disk.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}, []string{"To"}),
		lastProbe: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "etcd_server_healthcheck", Help: "1 if a check of /livez or /readyz passed the last time, else 0.",
		}, []string{"type", "name"}),
		probes:         f.counters("etcd_server_healthchecks_total", "Checks of /livez and /readyz.", "type", "name", "status"),
		lateHeartbeats: f.counter("etcd_server_heartbeat_send_failures_total", "Heartbeats that left more than two intervals after the one before."),
		slowReads:      f.counter("etcd_server_slow_read_indexes_total", "Linearizable reads that waited longer than half a second for the leader and the log."),
		failedReads:    f.counter("etcd_server_read_indexes_failed_total", "Linearizable reads that failed while they waited for the leader and the log."),
		expiredLeases:  f.counter("etcd_debugging_server_lease_expired_total", "Leases that this member ended because their time was up."),
		healthy:        f.counter("etcd_server_health_success", "Answers of /health with 200."),
		unhealthy:      f.counter("etcd_server_health_failures", "Answers of /health other than 200."),
		receiving:      f.gauge("etcd_server_snapshot_apply_in_progress_total", "1 while this member takes a snapshot from the leader, else 0."),
		snapshotsOut: transfers{
			f.counters("etcd_network_snapshot_send_success", "Snapshots that were sent to a member.", "To"),
			f.counters("etcd_network_snapshot_send_failures", "Snapshots that did not reach a member.", "To"),
		},
		snapshotsIn: transfers{
			f.counters("etcd_network_snapshot_receive_success", "Snapshots that were taken from a member.", "From"),
			f.counters("etcd_network_snapshot_receive_failures", "Snapshots from a member that were not taken.", "From"),
		},
	}
}

func (t transfers) count(member uint64, err error) {
	outcome := t.succeeded
	if err != nil {
		outcome = t.failed
	}
	outcome.WithLabelValues(hex(member)).Inc()
}

// RoundTrip notes the time of one to another member.
func (m *Metrics) RoundTrip(to uint64, took time.Duration) {
	m.events.roundTrips.WithLabelValues(hex(to)).Observe(took.Seconds())
}

// PeerAdded shows a member's round trips and failed snapshots before the first.
func (m *Metrics) PeerAdded(id uint64) {
	m.events.roundTrips.WithLabelValues(hex(id))
	m.events.snapshotsOut.failed.WithLabelValues(hex(id))
}

// PeerRemoved drops them.
func (m *Metrics) PeerRemoved(id uint64) {
	m.events.roundTrips.DeleteLabelValues(hex(id))
	m.events.snapshotsOut.failed.DeleteLabelValues(hex(id))
}

// LateHeartbeat counts one.
func (m *Metrics) LateHeartbeat() { m.events.lateHeartbeats.Inc() }

// SnapshotSent counts the outcome of sending one.
func (m *Metrics) SnapshotSent(to uint64, err error) { m.events.snapshotsOut.count(to, err) }

// ReceivingSnapshot notes that one arrives, until done is called with the outcome.
func (m *Metrics) ReceivingSnapshot(from uint64) (done func(error)) {
	m.events.receiving.Inc()
	return func(err error) {
		m.events.receiving.Dec()
		m.events.snapshotsIn.count(from, err)
	}
}

// ReadWaited notes how the wait of a linearizable read ended.
func (m *Metrics) ReadWaited(took time.Duration, failed bool) {
	if took > slowRead {
		m.events.slowReads.Inc()
	}
	if failed {
		m.events.failedReads.Inc()
	}
}

// LeaseExpired implements v3.Observer.
func (m *Metrics) LeaseExpired() { m.events.expiredLeases.Inc() }

// Health implements httpapi.Observer.
func (m *Metrics) Health(ok bool) {
	if ok {
		m.events.healthy.Inc()
	} else {
		m.events.unhealthy.Inc()
	}
}

// Probed implements httpapi.Observer.
func (m *Metrics) Probed(kind, name string, ok bool) {
	status := "error"
	if ok {
		status = "success"
	}
	m.events.probes.WithLabelValues(kind, name, status).Inc()
	m.events.lastProbe.WithLabelValues(kind, name).Set(number(ok))
}
