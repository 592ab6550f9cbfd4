package metrics

import "time"

// Certificate is one of a self-managed cluster.
type Certificate struct {
	Kind    string // ca, member, server, root or client
	User    string // of a client
	Expires time.Time
}

// ShowCertificates adds when certificates expire. It is called once at most.
func (m *Metrics) ShowCertificates(list func() []Certificate) {
	m.onScrape(func(to samples) {
		for _, c := range list() {
			to.gauge(certificateEnds, float64(c.Expires.Unix()), c.Kind, c.User)
		}
	})
}

var certificateEnds = describe("pando_certificate_expiration_timestamp_seconds",
	"Expiry time of the CA certificate, of this member's certificates, and of each user's newest "+
		"certificate.", "certificate", "user")
