package membership

import (
	"testing"

	"pando/internal/member/outcome"
)

// TestRefusalSurvivesHandOver: a follower knows why its leader refused a change.
func TestRefusalSurvivesHandOver(t *testing.T) {
	for _, sent := range append([]*outcome.Error{
		errLastMember, errTooManyChanges, errNoLearners, errLearnerURLs, outcome.New(outcome.Conflict, "no quorum"),
		outcome.New(outcome.UnknownMember, "No such member: 7"), outcome.New(outcome.RemovedMember, "removed: 7"),
	}, knownByMessage...) {
		if got := decodeRefusal(encodeRefusal(sent)); *got != *sent {
			t.Errorf("%#v arrives as %#v", sent, got)
		}
	}
}
