package server

import (
	"context"
	"errors"
	"time"

	"pando/internal/guard/access"
	"pando/raft"
)

// proposeAdmitted proposes an entry under the rules that admitted its request, and waits until it
// has been applied. If a change of the rules comes first, the request is decided and proposed again.
// asOf counts for a request without an access.Admission, which gets access.ErrOutdated then.
func (s *server) proposeAdmitted(ctx context.Context, asOf, id uint64, data []byte, t *raft.Timing) (any, error) {
	admission, began := access.AdmissionOf(ctx), time.Now()
	for patience := s.requestTimeout(); ; {
		if admission != nil {
			asOf, admission.Proposed = admission.At, true
		}
		result, err := s.node.AsOf(asOf).ProposeTimed(ctx, id, data, patience, t)
		if !errors.Is(err, raft.ErrOvertaken) {
			s.countCommand(ctx, began, *t, err)
			return result, err
		}
		if admission == nil {
			return nil, access.ErrOutdated
		}
		if err := s.guard.Renew(admission); err != nil {
			return nil, err
		}
		if patience = s.requestTimeout() - time.Since(began); patience <= 0 {
			return nil, context.DeadlineExceeded
		}
	}
}

// admitChange brings the admission of a membership change up to date with what is applied here.
func (s *server) admitChange(ctx context.Context, c *memberChange) error {
	admission := access.AdmissionOf(ctx)
	if admission == nil {
		return nil
	}
	if admission.At < s.guard.Index() { // a leader takes its last snapshot for a change of the rules
		if err := s.guard.Renew(admission); err != nil {
			return err
		}
	}
	c.AsOf, admission.Proposed = admission.At, true
	return nil
}
