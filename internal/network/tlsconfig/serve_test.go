package tlsconfig

import (
	"context"
	"crypto/tls"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
)

// A port that was taken over from etcd begins to demand certificates while it runs.
func TestTicketsEndWhenCertificatesAreDemanded(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	own, demanded := ca.Sign(t, certs.Leaf{}), false
	s, _ := load(t, Options{
		Port: "client", CertFile: own.Cert, KeyFile: own.Key, TrustedCAFile: ca.File,
		Demand: func(context.Context) bool { return demanded },
	})
	port := s.Server()
	for _, demanded = range []bool{false, true} {
		c, err := port.GetConfigForClient(new(tls.ClientHelloInfo))
		must.Succeed(t, err)
		if c.SessionTicketsDisabled != demanded {
			t.Errorf("certificates are demanded: %t, tickets are off: %t", demanded, c.SessionTicketsDisabled)
		}
	}
}
