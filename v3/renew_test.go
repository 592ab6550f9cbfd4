package v3

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/etcd/server/v3/lease"
)

// stalled is a member whose state machine never finishes an entry.
type stalled struct {
	Member
	status Status
}

func (m *stalled) StatusV3() Status { return m.status }

func (*stalled) BarrierV3(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// AskV3 gets the refusal of a transport that has not heard of this member yet.
func (*stalled) AskV3(context.Context, uint64, []byte) (int, []byte, error) {
	return http.StatusNotFound, []byte("error sender not found"), nil
}

// TestRenewalsDuringASlowEntry: renewals need the word of a quorum, but neither the state machine
// nor the file.
func TestRenewalsDuringASlowEntry(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.lessor.Promote(0)
	if _, err := d.lessor.Grant(1, 600); err != nil {
		t.Fatal(err)
	}
	d.backend().BatchTx().LockOutsideApply()
	defer d.backend().BatchTx().Unlock()
	leading := Status{MemberID: 1, Leader: 1, Term: 7}
	for name, c := range map[string]struct {
		then   Status
		quorum error
		want   []int64
	}{
		"confirmed":     {leading, nil, []int64{600, leaseUndecided}},
		"no quorum":     {leading, context.DeadlineExceeded, nil},
		"deposed":       {Status{MemberID: 1, Leader: 2, Term: 8}, nil, nil},
		"elected again": {Status{MemberID: 1, Leader: 1, Term: 9}, nil, nil},
	} {
		m := &stalled{status: leading}
		s := &Server{member: m, db: d}
		s.primary.Store(leading.Term)
		s.options.ConfirmLeader = func(context.Context) error {
			m.status = c.then
			return c.quorum
		}
		got, err := s.renewHere(t.Context(), []int64{1, 2})
		if !slices.Equal(got.TTLs, c.want) || got.Current || (err == nil) != (c.want != nil) {
			t.Errorf("%s: %v, %v, want %v", name, got, err, c.want)
		}
	}
}

// TestRefusedQuestionEndsNoLease: the transport's 404 does not say that a lease is gone.
func TestRefusedQuestionEndsNoLease(t *testing.T) {
	s := &Server{member: &stalled{}, questions: make(chan struct{}, 1)}
	if got, err := s.askToRenew(t.Context(), 2, []int64{1}); !errors.Is(err, lease.ErrNotPrimary) {
		t.Errorf("%v, %v", got, err)
	}
}
