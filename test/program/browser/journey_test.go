//go:build long

package browser

import (
	"regexp"
	"testing"
)

func TestClickReachesAnElementThatMoves(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "moving.js", s.Endpoint)
}

func TestFailedJourneyGivesItsReasonInOneLine(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	out, err := runScript(t, "failing.js", s.Endpoint)
	want := regexp.MustCompile(`^failing\.js: exit status 1: at failing\.js:5.*Timeout.*no such text.*$`)
	if err == nil || !want.MatchString(err.Error()) {
		t.Errorf("got the error %v, want one that matches %s\n%s", err, want, out)
	}
}
