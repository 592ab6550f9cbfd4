package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Certificate is one of a self-managed cluster.
type Certificate struct {
	Kind    string // ca, member, server, root or client
	User    string // of a client
	Expires time.Time
}

// ShowCertificates adds when certificates expire. It is called once at most.
func (m *Metrics) ShowCertificates(list func() []Certificate) {
	m.registry.MustRegister(certificates(list))
}

var certificateEnds = describe("pando_certificate_expiration_timestamp_seconds",
	"When a certificate expires: the CA's, this member's, and the newest of each user.", "certificate", "user")

type certificates func() []Certificate

// Describe implements prometheus.Collector.
func (certificates) Describe(to chan<- *prometheus.Desc) { to <- certificateEnds }

// Collect implements prometheus.Collector.
func (list certificates) Collect(to chan<- prometheus.Metric) {
	for _, c := range list() {
		to <- prometheus.MustNewConstMetric(certificateEnds, prometheus.GaugeValue, float64(c.Expires.Unix()), c.Kind, c.User)
	}
}
