package config

import (
	"testing"
	"time"
)

func TestLimits(t *testing.T) {
	c := must(t, []string{"PANDO_MAX_WATCHERS=7"}, "--max-connections", "5", "--idle-timeout", "1500", "--memory-limit", "300")
	want := Limits{
		Connections: 5, Watchers: 7, Streams: 100, RPCStreams: 10_000, HeaderBytes: 1 << 20, BodyBytes: 10 << 20,
		HeaderTimeout: 30 * time.Second, IdleTimeout: 1500 * time.Millisecond, Memory: 300 << 20,
	}
	if c.Limits != want {
		t.Errorf("%+v, want %+v", c.Limits, want)
	}
	if c := must(t, nil, "--max-concurrent-streams", "7"); c.Limits.Streams != 7 || c.Limits.RPCStreams != 7 {
		t.Errorf("asked for 7: %+v", c.Limits)
	}
	for _, args := range [][]string{
		{"--max-watchers", "0"}, {"--max-header-bytes", "100"}, {"--idle-timeout", "0"}, {"--header-timeout", "0"},
		{"--max-concurrent-streams", "0"}, {"--max-body-bytes", "0"}, {"--max-body-bytes", "33554433"}, {"--max-header-bytes", "4194304"},
		{"--memory-limit", "2147483648"},
	} {
		_, err := parse(args, nil)
		ended(t, err, 1, args[0][1:]+"["+args[1]+"] must be from ")
	}
}
