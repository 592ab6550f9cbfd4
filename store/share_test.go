package store

import "testing"

func TestAPendingShareEndsWithItsShare(t *testing.T) {
	s := New(Options{})
	s.SetShares([]string{"/a", "/b", "/c"})
	s.SetPending(&PendingShare{Dir: "/b", Phase: PhaseFromV2, Next: "/b/"})
	s.SetShares([]string{"/a", "/b"})
	if s.Pending() == nil {
		t.Error("the pending share has ended with another directory's share")
	}
	s.SetShares([]string{"/a"})
	if p := s.Pending(); p != nil {
		t.Errorf("%+v is still pending", p)
	}
}
