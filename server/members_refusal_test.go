package server

import "testing"

// TestRefusalSurvivesHandOver: a follower knows why its leader refused a change.
func TestRefusalSurvivesHandOver(t *testing.T) {
	for _, sent := range []*refusal{
		errIDExists, errPeerURLExists, errLastMember, errTooManyChanges,
		{losesQuorum, "no quorum"}, {unknownMember, "No such member: 7"}, {removedMember, "removed: 7"},
	} {
		if got := decodeRefusal(sent.reason.status(), sent.message); *got != *sent {
			t.Errorf("%#v arrives as %#v", sent, got)
		}
	}
}
