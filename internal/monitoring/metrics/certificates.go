package metrics

import "time"

// Certificate is a certificate that a member or its clients depend on.
type Certificate struct {
	Kind    string // ca, member, server, root or client
	User    string // of a client
	Expires time.Time
	Due     time.Time // from then on, its renewal is overdue
}

// ShowCertificates adds when certificates expire. It is called once at most.
func (m *Metrics) ShowCertificates(list func() []Certificate) {
	m.onScrape(func(to samples) {
		for _, c := range list() {
			to.gauge(certificateEnds, float64(c.Expires.Unix()), c.Kind, c.User)
			to.gauge(certificateDue, float64(c.Due.Unix()), c.Kind, c.User)
		}
	})
}

var (
	certificateEnds = describe("pando_certificate_expiration_timestamp_seconds",
		"Earliest expiry time of this member's certificates, of their CAs, and of each user's certificates.",
		"certificate", "user")
	certificateDue = describe("pando_certificate_due_timestamp_seconds",
		"Time from which the renewal of a certificate is overdue.", "certificate", "user")
)
