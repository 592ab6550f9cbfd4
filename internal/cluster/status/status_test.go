package status

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/internal/cluster/integrity/consistency"
	"pando/internal/member/peerconn"
	"pando/internal/member/v3gate"
	"pando/internal/monitoring/metrics"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/store/compat"
	"pando/test/harness/inprocess"
)

func reporterOf(t *testing.T, m *inprocess.Member) *Reporter {
	checker := consistency.New(consistency.Options{
		DataDir: m.Config.DataDir, Election: time.Millisecond, Logger: m.Log, Damage: func() error { return nil },
	})
	t.Cleanup(checker.Close)
	return New(Sources{
		Member: m.Member, Links: peerconn.New(m.Member, nil), Peers: m.Peers, Checker: checker,
		Gate: v3gate.New(t.Context(), m.Member, m.Peers), Guard: access.New(access.Options{Member: m}),
		Ports: plainPorts{}, Budget: budget.New(budget.Options{}), Files: func() (_, _ bool) { return false, false },
		EarlierCluster: func() string { return "" },
	})
}

// plainPorts stands for the ports, which a member inside the test's process lacks.
type plainPorts struct{}

func (plainPorts) ReviewCertificates() []metrics.Certificate { return nil }
func (plainPorts) StaleCertificates() bool                   { return false }
func (plainPorts) Unguarded() (client, peer bool)            { return false, false }
func (plainPorts) Crowded() bool                             { return false }

func TestOverview(t *testing.T) {
	leader := inprocess.Serving(t)
	follower := leader.Join(2)
	leader.Add(3)
	leader.Publish(3, compat.Own)
	reporterOf(t, follower)
	r := reporterOf(t, leader)
	expect := func(want string) {
		t.Helper()
		all := r.look()
		got := "leader " + all.Leader
		for _, m := range all.Members {
			got += fmt.Sprintf(", %s %t", m.Name, m.Status != nil)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("leader 1, m1 true, m2 true, m3 false")
	follower.Peers.Handle(peer.StatusPath, leader.Peers.Route(peer.StatusPath)) // another member has its address
	expect("leader 1, m1 true, m2 false, m3 false")
}

func TestStatusHasTheFieldsOfRelease11(t *testing.T) {
	m := inprocess.Serving(t)
	reporterOf(t, m)
	status, text := m.Peers.Route("/pando/status")(t.Context(), nil)
	for field := range strings.FieldsSeq("version applied syncSeconds diskFree diskFull v3Full v3Bytes v3Quota quarantined hasV3") {
		if status != http.StatusOK || !strings.Contains(string(text), `"`+field+`":`) {
			t.Errorf("%d %s lacks %s", status, text, field)
		}
	}
}

func TestStoppingMemberIsUnfitToLead(t *testing.T) {
	m := inprocess.Serving(t)
	r := reporterOf(t, m)
	if r.unfitToLead() {
		t.Error("a running member is unfit")
	}
	m.Stop()
	if !r.unfitToLead() {
		t.Error("a stopping member is fit")
	}
}
