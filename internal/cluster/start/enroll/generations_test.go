package enroll

import (
	"net/http"
	"testing"
	"time"

	"pando/internal/network/peer"
	"pando/internal/security/auth"
	"pando/test/harness/inprocess"
)

func TestCountersOnlyGrow(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	backup := nextGeneration("SERIES", now)
	forgotten := nextGeneration(backup, now.Add(time.Hour))
	for why, next := range map[string]string{
		"in the same second":    nextGeneration(forgotten, now.Add(time.Hour)),
		"by a clock set back":   nextGeneration(forgotten, time.Unix(0, 0)),
		"after a later restore": nextGeneration(backup, now.Add(2*time.Hour)),
	} {
		if g := parseGeneration(next); g.series != "SERIES" || g.counter <= parseGeneration(forgotten).counter {
			t.Errorf("a renewal %s has %s, after %s", why, next, forgotten)
		}
	}
}

// Before 1.14.0, a renewal repeated the generation.
func TestAnOldRecordNeedsARenewalBeforeItsOlderCertificatesEnd(t *testing.T) {
	m, s, _ := founder(t)
	h := Holder{Name: "app", Generation: "SERIES"}
	inprocess.Must(t, s.write(t.Context(), m.View(), holderTable, h.Name, h))
	if _, err := s.revokeOlder(t.Context(), h.Name); peer.StatusOf(err) != http.StatusConflict {
		t.Errorf("without a renewal: %v", err)
	}
	h.advance()
	inprocess.Must(t, s.write(t.Context(), m.View(), holderTable, h.Name, h))
	if !s.Vouches(m.View(), h.Name, "SERIES") {
		t.Error("the renewal has ended the old certificate")
	}
	_, err := s.revokeOlder(t.Context(), h.Name)
	inprocess.Must(t, err)
	if s.Vouches(m.View(), h.Name, "SERIES") || !s.Vouches(m.View(), h.Name, h.Generation) {
		t.Error("the renewal is not the only valid certificate")
	}
}

// rolesOnly is a v3 API that has lost its users, and has this role.
type rolesOnly struct {
	UsersV3
	role string
}

func (rolesOnly) HasUser(string) bool        { return false }
func (r rolesOnly) HasRole(name string) bool { return name == r.role }

// Before 1.14.0, a user could be deleted without its certificates.
func TestCertificatesOfUsersThatAnOldReleaseDeletedEnd(t *testing.T) {
	m, s, _ := founder(t)
	s.o.V2, s.o.V3 = auth.NewService(m, m.Log), rolesOnly{role: "cert-deletedInV3"}
	valid := map[string]bool{"deletedInV2": false, "deletedInV3": false, "restoredWithoutV3": true}
	for name := range valid {
		inprocess.Must(t, s.write(t.Context(), m.View(), holderTable, name, Holder{Name: name, Generation: "SERIES"}))
		if name != "deletedInV2" {
			inprocess.Must(t, s.o.V2.AddCertifiedUser(t.Context(), itself, name))
		}
	}
	inprocess.Must(t, s.endOrphans(t.Context()))
	for name, want := range valid {
		if got := s.Vouches(m.View(), name, "SERIES"); got != want {
			t.Errorf("the certificate of %s is valid: %t", name, got)
		}
	}
}
