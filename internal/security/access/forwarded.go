package access

import (
	"net/http"

	"go.uber.org/zap"

	"pando/internal/logging"
)

// ExplainRefusal is told of an HTTP request that was refused. It logs the header that has kept the
// client's certificate from naming a user, if there is one. The answer stays etcd's.
func (g *Guard) ExplainRefusal(log *zap.Logger, api API, r *http.Request) {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || r.Header.Get("Authorization") != "" ||
		!g.CertificatesNameUsers() || api == V3 && g.o.Vouches == nil {
		return
	}
	for _, header := range []string{"X-Forwarded-For", "Forwarded"} {
		if r.Header[header] == nil {
			continue
		}
		g.explained.Do(func() {
			log.Warn("a request was refused: its certificate names no user, because it has the header "+header+
				". Have the proxy's clients log in. If the proxy drops that header, they all get the certificate's rights",
				zap.String("remote", r.RemoteAddr), zap.String("certificate", r.TLS.VerifiedChains[0][0].Subject.CommonName),
				logging.MarkClients)
		})
	}
}
