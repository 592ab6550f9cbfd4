package need

import (
	"os/exec"
	"strings"
	"sync"
)

var opensslVersion = sync.OnceValues(func() ([]byte, error) { return exec.Command("openssl", "version").Output() })

// OpenSSL is Program for openssl. On macOS that program is LibreSSL, which has other options and defaults.
func OpenSSL() Lack {
	version, _ := opensslVersion() // Program reports a missing program
	if strings.HasPrefix(string(version), "LibreSSL") {
		return "needs OpenSSL instead of LibreSSL (brew install openssl)"
	}
	return Program("openssl")
}
