package tls

import (
	"net/http"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestMove takes a cluster from http to https between its members, one after the other, as docs/reference/tls.md says.
func TestMove(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	all := c.Members()
	restartWith := func(m *cluster.Member, flags ...string) {
		m.Args = append(m.Args, flags...)
		m.Stop()
		m.Start()
		m.MustPut("/k", m.Name)
	}
	for _, m := range all {
		restartWith(m, a.server.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")...)
	}
	for _, m := range all {
		id := m.ID(m)
		m.PeerURL = "https://" + m.PeerAddress()
		r, err := all[0].Request(server.Patience, http.MethodPut, "/v2/members/"+id, `{"peerURLs":["`+m.PeerURL+`"]}`)
		if err != nil || r.Status != http.StatusNoContent {
			t.Fatalf("%v: PUT: %v, %v", m, r, err)
		}
		restartWith(m, "--listen-peer-urls", m.PeerURL)
	}
	for _, m := range all {
		if got := outcome(t, m.PeerURL+"/members", trusting(a.ca)); got != "alert" {
			t.Errorf("%v: /members without a certificate: %s", m, got)
		}
	}
}
