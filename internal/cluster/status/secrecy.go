package status

import (
	"slices"

	"pando/config"
	"pando/internal/wait"
)

// namesAreSecret reports whether somebody may read the metrics who may not read the names of keys.
func (r *Reporter) namesAreSecret() bool {
	m := r.Member
	if !wait.Closed(m.Guarded()) || r.Guard.HasPasswords() {
		return true
	}
	isPlain := func(l config.Listen) bool { return !l.Secure() }
	return slices.ContainsFunc(m.Config.ListenMetrics, isPlain) && m.Config.ClientTLS.DemandsCertificates()
}
