package config

import "strings"

// maxElection is etcd's limit of --election-timeout in milliseconds.
const maxElection = 50_000

// contradiction is the ExitError of flags that are well-formed one by one and make no sense together.
func contradiction(format string, args ...any) *ExitError {
	e := refuse(format, args...)
	end := ". "
	if strings.HasSuffix(e.Error(), "?") {
		end = " "
	}
	e.Stderr = "error verifying flags, " + e.Error() + end + "See 'pando --help'.\n"
	return e
}

func (f *flags) checkBootstrapMethod() error {
	service, dns := f.cfg.Discovery.URL != "", f.cfg.Discovery.SRV != ""
	if service && dns || (service || dns) && f.clusterGiven() {
		return contradiction("multiple discovery or bootstrap flags are set: choose one of --initial-cluster, --discovery and --discovery-srv")
	}
	return nil
}

func (f *flags) checkNumbers() error {
	switch {
	case f.heartbeat == 0:
		return contradiction("-heartbeat-interval must be at least 1ms")
	case f.heartbeat > f.election/5:
		return contradiction("-election-timeout[%dms] should be at least as 5 times as -heartbeat-interval[%dms]", f.election, f.heartbeat)
	case f.election > maxElection:
		return contradiction("-election-timeout[%dms] is too long, and should be set less than %dms", f.election, maxElection)
	case f.cfg.EventHistory < MinEventHistory || f.cfg.EventHistory > maxEventHistory:
		return contradiction("-event-history[%d] must be from %d to %d", f.cfg.EventHistory, MinEventHistory, maxEventHistory)
	}
	if err := f.limits.check(); err != nil {
		return err
	}
	return f.proxyTimes.check()
}
