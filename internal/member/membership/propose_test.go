package membership

import (
	"net/http"
	"testing"

	"pando/internal/member/outcome"
	"pando/test/harness/inprocess"
)

func TestNoLearnerBesideOldEtcd(t *testing.T) {
	m := inprocess.Serving(t)
	cs := NewChanges(m.Member, m.Peers, nil)
	m.Compat.Hear("3.3.25")
	_, err := cs.AddStandby(t.Context(), inprocess.URLs(2))
	inprocess.Refused(t, err, outcome.Conflict, "has no learners")

	m.Compat.Hear("3.4.23")
	learner, err := cs.AddStandby(t.Context(), inprocess.URLs(2))
	inprocess.Must(t, err)

	m.Compat.Hear("3.2.21")
	inprocess.Refused(t, cs.PromoteHere(t.Context(), learner), outcome.Conflict, "has no learners")
	inprocess.Must(t, cs.propose(t.Context(), change{Method: http.MethodDelete, ID: learner}))
}
