package offsite

import (
	"context"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
	"pando/test/harness/must"
)

// unreachable is a cluster behind a firewall.
type unreachable struct{ Cluster }

func (unreachable) Ask(context.Context, *ca.Authority, []string) ([]peer.Reply, error) {
	return nil, nil
}

func TestRestoreAwaitsAQuietChain(t *testing.T) {
	r := newRig(t)
	r.bucket.every = time.Hour
	must.Succeed(t, r.begin())
	s := Start{Bucket: r.bucket, Config: &config.Config{Offsite: config.Offsite{Restore: "latest"}}, Log: zap.NewNop()}
	after := func(d time.Duration) error {
		s.quietSince = s.quietSince.Add(-d)
		_, _, err := s.decide(t.Context(), unreachable{}, nil)
		return err
	}
	expectError(t, after(0), "quiet")
	r.upload()
	expectError(t, after(4*time.Hour), "quiet")
	r.idle()
	expectError(t, after(4*time.Hour), "For a drill")
	r.bucket.store = &failingOnce{directory: r.directory}
	expectError(t, after(4*time.Hour), "refused once")
	expectError(t, after(0), "quiet")
	expectError(t, after(2*time.Hour), "quiet")
	must.Succeed(t, after(time.Hour))
}

func TestWatchTime(t *testing.T) {
	for _, c := range []struct{ every, silent, want time.Duration }{
		{10 * time.Second, day, 30 * time.Second},
		{time.Hour, 2 * time.Hour, 3 * time.Hour},
		{time.Hour, day, time.Minute},
		{time.Hour, -day, 3 * time.Hour},
	} {
		last := &chain{end: reach{Until: micros(time.Now().Add(-c.silent).UnixMicro())}}
		v := survey{about: &about{Every: c.every}, recent: []*chain{last}}
		if got := v.watchTime(); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestWhichClusterTakesNewMachines(t *testing.T) {
	for name, c := range map[string]struct {
		restore, answers string
		number           uint64 // of the restored timeline's oldest chain
		age              time.Duration
		want             bool
	}{
		"just restored":         {"latest", "NEW", 2, time.Hour, true},
		"without the flag":      {"", "NEW", 2, time.Hour, false},
		"with a forgotten flag": {"latest", "NEW", 2, 2 * day, false},
		"with removed chains":   {"latest", "NEW", 9, time.Hour, false},
		"the old one answers":   {"latest", "OLD", 2, time.Hour, false},
	} {
		newest := parseChain(chainName(c.number, time.Now().Add(-c.age), "NEW"))
		newest.end.Until = micros(time.Now().UnixMicro())
		all := []*chain{newest, parseChain(chainName(1, time.Now().Add(-9*day), "OLD"))}
		v := survey{catalog: &catalog{all: all}, newest: newest, about: &about{Restore: c.restore}}
		var reply peer.Reply
		reply.Mark = c.answers
		if got := v.justRestored([]peer.Reply{reply}); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
