package netaddr

import (
	"net"
	"net/http"
	"testing"
)

func TestOnlyOwnAddressesAreThisMachine(t *testing.T) {
	want := map[string]bool{"127.0.0.2:1": true, "@": true, "203.0.113.77:1": false, "": false}
	own, _ := net.InterfaceAddrs()
	for _, a := range own {
		want[net.JoinHostPort(a.(*net.IPNet).IP.String(), "1")] = true
	}
	for from, want := range want {
		if FromThisMachine(from, http.Header{}.Values) != want {
			t.Errorf("%q: want %v", from, want)
		}
	}
}
