package config

import (
	"testing"
	"time"
)

func TestVotingHasOnlyWhatWasGiven(t *testing.T) {
	if got := must(t, nil, "--init").Voting; got != (Voting{}) {
		t.Errorf("without flags: %+v", got)
	}
	if got := must(t, []string{"PANDO_REPLACE_AFTER=90 s"}, "--init", "--voters=5").Voting; got != (Voting{5, 90 * time.Second}) {
		t.Errorf("with both: %+v", got)
	}
}

func TestVotingIsRefused(t *testing.T) {
	for says, args := range map[string][]string{
		"an odd number such as 3, 5 or 7, not 4":  {"--init", "--voters=4"},
		"an odd number such as 3, 5 or 7, not -1": {"--init", "--voters=-1"},
		"needs --init or --join":                  {"--replace-after=1m"},
	} {
		_, err := parse(args, nil)
		ended(t, err, 1, says)
	}
}

func TestNegativeLifetimeIsNever(t *testing.T) {
	if got := must(t, nil, "--init", "--replace-after", "-1s", "--cert-lifetime=-1d").Voting.ReplaceAfter; got < 36500*24*time.Hour {
		t.Errorf("a voter is replaced after %v", got)
	}
}
