//go:build long

package deployed

import (
	"strings"
	"testing"
)

// TestRemoval purges the package three times: unused, with data, and after the data has been deleted.
func TestRemoval(t *testing.T) {
	_, machines := startMachines(t, 1)
	a := machines[0]
	const (
		install     = "dpkg --install pando_*.deb"
		purge       = "dpkg --purge pando"
		nothingLeft = "! getent passwd pando && ! test -e /etc/default/pando -o -e /var/lib/pando -o -e /var/backups/pando"
	)
	a.Run(install + " && " + purge + " && " + nothingLeft)

	a.Run(install + " && echo PANDO_INIT=true >>/etc/default/pando && systemctl enable --now pando")
	a.Await(asRoot+"pando set /x kept", "kept")
	if out := a.Run("dpkg --remove pando && test -e /etc/default/pando && " + purge); !strings.Contains(out, "/var/lib/pando is still there") {
		t.Errorf("the purge says: %s", out)
	}
	a.Run("getent passwd pando && ! test -e /etc/default/pando")

	// The setting is gone, and the member comes back as it was.
	a.Run(install + " && systemctl enable --now pando")
	a.Await(asRoot+"pando get /x", "kept")
	a.Await(asRoot+"pando member list", "name=a ")

	a.Run("dpkg --remove pando && rm -r /var/lib/pando && " + purge + " && " + nothingLeft)
}
