package tlsconfig

import (
	"crypto/x509"
	"os"
	"sync"
)

// systemTrustsNobody reports whether this system has no certificate authorities at all, as a bare image. Package x509 reads them
// once for each process.
var systemTrustsNobody = sync.OnceValue(func() bool {
	pool, err := x509.SystemCertPool()
	return err != nil || pool.Equal(x509.NewCertPool())
})

// NoSystemAuthorities says what to do if this system has no certificate authorities; "" if it has.
func NoSystemAuthorities() string {
	if !systemTrustsNobody() {
		return ""
	}
	if path := os.Getenv("SSL_CERT_FILE"); path != "" {
		return "there are no certificate authorities: the environment variable SSL_CERT_FILE names " + path + ", where no PEM certificates are"
	}
	return "this system has no certificate authorities: install the package ca-certificates, or name a file of PEM certificates in the " +
		"environment variable SSL_CERT_FILE"
}
