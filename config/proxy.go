package config

import (
	"flag"
	"math"
	"time"
)

// Proxy is how a proxy behaves (docs/dev/spec/server.md, section 6).
type Proxy struct {
	ReadOnly        bool          // whatever writes is refused
	FailureWait     time.Duration // how long a member that failed is left alone
	RefreshInterval time.Duration // between two looks at the member list; > 0
	DialTimeout     time.Duration // for connecting; 0: none
	WriteTimeout    time.Duration // for each write to a member; 0: none
	ReadTimeout     time.Duration // for each read from a member; 0: none. Anything else ends watches
}

// proxyTimes are the flags' values.
type proxyTimes struct{ failure, refresh, dial, write, read milliseconds }

func (f *flags) proxyFlags(s *flag.FlagSet) {
	f.proxy = choice{value: "off", of: []string{"off", "readonly", "on"}}
	s.Var(&f.proxy, "proxy",
		"Proxy `mode`: off (run as a member), on (forward requests to the cluster) or readonly (forward only reads).")
	f.proxyTimes = proxyTimes{failure: 5000, refresh: 30_000, dial: 1000, write: 5000}
	s.Var(&f.proxyTimes.failure, "proxy-failure-wait",
		"`Milliseconds` for which the proxy avoids a member to which it could not connect.")
	s.Var(&f.proxyTimes.refresh, "proxy-refresh-interval", "`Milliseconds` between refreshes of the member list.")
	s.Var(&f.proxyTimes.dial, "proxy-dial-timeout",
		"Timeout for connecting to a member, in `milliseconds`. 0: no timeout.")
	s.Var(&f.proxyTimes.write, "proxy-write-timeout",
		"Timeout for each write to a member, in `milliseconds`. 0: no timeout.")
	s.Var(&f.proxyTimes.read, "proxy-read-timeout",
		"Timeout for each read from a member, in `milliseconds`. 0: no timeout. Any other value breaks "+
			"watches that are idle for that long.")
}

func (t proxyTimes) check() error {
	if t.refresh == 0 {
		return contradiction("-proxy-refresh-interval must be at least 1ms")
	}
	for _, ms := range []milliseconds{t.failure, t.refresh, t.dial, t.write, t.read} {
		if ms > math.MaxInt32 {
			return contradiction("-proxy-* takes at most %d milliseconds, not %d", math.MaxInt32, ms)
		}
	}
	return nil
}

func (f *flags) proxyConfig() Proxy {
	t := f.proxyTimes
	return Proxy{
		ReadOnly: f.proxy.value == "readonly", FailureWait: t.failure.duration(), RefreshInterval: t.refresh.duration(),
		DialTimeout: t.dial.duration(), WriteTimeout: t.write.duration(), ReadTimeout: t.read.duration(),
	}
}
