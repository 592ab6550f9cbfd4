package server

import (
	"fmt"
	"testing"

	"pando/internal/api/v3"
	"pando/internal/network/peer"
	"pando/test/harness/server"
)

// TestLeaseRouteOfRelease11: a 404 without a text tells another member that a lease is gone.
func TestLeaseRouteOfRelease11(t *testing.T) {
	s, _ := startHere(t)
	for question, want := range map[string]string{`x`: "/pando/v3 400 ", `{"id":7,"renew":false}`: "/pando/v3 404 "} {
		server.Eventually(t, want, func() error { // it is 421 until the member counts the leases
			status, text := s.v3.(*v3.Server).Answer(t.Context(), []byte(question))
			if got := fmt.Sprintf("%s %d %s", peer.V3Path, status, text); got != want {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
}
