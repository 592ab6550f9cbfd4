package dbfile

import (
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// observed counts a defragmentation where etcd's backend counts its own.
func observed(defragment func() error) error {
	began := time.Now()
	if running, ok := inflight().(prometheus.Gauge); ok {
		running.Inc()
		defer running.Dec()
	}
	err := defragment()
	if took, ok := duration().(prometheus.Histogram); ok && err == nil {
		took.Observe(time.Since(began).Seconds())
	}
	return err
}

var (
	inflight = sync.OnceValue(func() prometheus.Collector { return registered("etcd_disk_defrag_inflight") })
	duration = sync.OnceValue(func() prometheus.Collector {
		return registered("etcd_disk_backend_defrag_duration_seconds")
	})
)

// registered returns a collector that the backend has registered and does not export, or nil. The
// registry hands it to whoever registers the same name with the same help.
func registered(name string) prometheus.Collector {
	families, _ := prometheus.DefaultGatherer.Gather() // after an error it returns the rest
	for _, f := range families {
		if f.GetName() == name {
			err := prometheus.Register(prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: f.GetHelp()}))
			taken, _ := errors.AsType[prometheus.AlreadyRegisteredError](err)
			return taken.ExistingCollector
		}
	}
	return nil
}
