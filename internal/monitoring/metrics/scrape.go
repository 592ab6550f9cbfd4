package metrics

import "github.com/prometheus/client_golang/prometheus"

// collector reads its metrics at each scrape.
type collector func(samples)

// Describe announces nothing, so the registry checks names and labels at each scrape.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (collect collector) Collect(to chan<- prometheus.Metric) { collect(to) }

func (m *Metrics) onScrape(collect collector) { m.registry.MustRegister(collect) }

// samples takes those of one scrape.
type samples chan<- prometheus.Metric

func (to samples) gauge(d *prometheus.Desc, value float64, labels ...string) {
	to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func (to samples) counter(d *prometheus.Desc, count uint64, labels ...string) {
	to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(count), labels...)
}

// counters shows one counter for each value of a label.
func (to samples) counters(d *prometheus.Desc, counts map[string]uint64) {
	for label, count := range counts {
		to.counter(d, count, label)
	}
}

// counterIfUsed leaves a counter out while it is 0.
func (to samples) counterIfUsed(d *prometheus.Desc, count uint64, labels ...string) {
	if count > 0 {
		to.counter(d, count, labels...)
	}
}

// latency shows the buckets from the given one on, unless all are empty. It returns the count.
func (to samples) latency(d *prometheus.Desc, l *latency, from int, labels ...string) uint64 {
	buckets, count, sum := l.read(from)
	if count > 0 {
		to <- prometheus.MustNewConstHistogram(d, count, sum, buckets, labels...)
	}
	return count
}
