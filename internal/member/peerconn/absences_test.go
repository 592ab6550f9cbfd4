package peerconn

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestAbsences(t *testing.T) {
	const back, overdue = "info b is back", "warn b has been away for 5 minutes"
	const notYet, connected = "info b cannot be reached yet", "info b has connected"
	for name, c := range map[string]struct {
		neverMet, stops, crashes, owesGoodbye bool

		away time.Duration
		want []string
	}{
		"a reset":           {owesGoodbye: true, away: time.Second},
		"a late start":      {neverMet: true, away: 4 * time.Minute, want: []string{notYet, connected}},
		"a prompt start":    {neverMet: true, away: 2 * time.Second},
		"a reboot":          {stops: true, away: 4 * time.Minute, want: []string{"info b has stopped", back}},
		"a reboot of etcd":  {away: 4 * time.Minute, want: []string{"info b has disconnected", back}},
		"a crash":           {crashes: true, away: time.Minute, want: []string{"warn b is gone", back}},
		"a power cut":       {owesGoodbye: true, away: time.Minute, want: []string{"warn b does not answer", back}},
		"a forgotten start": {neverMet: true, away: time.Hour, want: []string{notYet, overdue, connected}},
		"a long stop": {stops: true, away: 2 * time.Hour, want: []string{
			"info b has stopped", overdue, "warn b has been away for 65 minutes", back,
		}},
	} {
		core, logs := observer.New(zap.InfoLevel)
		as := absences{log: zap.New(core), name: func(uint64) string { return "b" }, of: map[uint64]absence{}}
		as.failure = func(uint64) ([]string, string) { return []string{"http://b:2380"}, "i/o timeout" }
		if c.stops || c.crashes {
			as.left(2, c.crashes, "")
		}
		if !c.neverMet { // the streams may outlast the goodbye
			as.look(2, time.Now().Add(-time.Hour), c.owesGoodbye)
		}
		for range c.away / lookEvery {
			as.look(2, time.Time{}, c.owesGoodbye)
		}
		for range 2 {
			as.look(2, time.Now().Add(time.Hour), true)
		}
		var got []string
		for _, e := range logs.All() {
			got = append(got, e.Level.String()+" "+e.Message)
		}
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
