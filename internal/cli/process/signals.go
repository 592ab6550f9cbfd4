package process

import (
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// IgnoreSignals ignores what the reference ignores. SIGHUP, SIGQUIT and SIGABRT
// keep what the Go runtime does with them, which is what the reference does: end
// at once, the latter two with a dump of all goroutines (docs/dev/spec/server.md, section 9).
func IgnoreSignals() {
	signal.Ignore(syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE)
}

// StopSignals end the server in good order.
var StopSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT}

// WatchSignals returns the signals that end the server. Until it is called they
// end the process at once: a start that waits for a name server or reads a large
// log takes long, nothing is served yet, and the directory is good at any moment.
func WatchSignals() <-chan os.Signal {
	c := make(chan os.Signal, 2)
	signal.Notify(c, StopSignals...)
	if isService() {
		signal.Notify(c, syscall.SIGHUP)
	}
	return c
}

// isService reports whether systemd has started this very process.
func isService() bool { return os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid()) }

// hungUp is the exit code of a service after SIGHUP. Whoever sends that wants it to read its configuration again, but systemd
// takes the end by this signal for a success, after which Restart=on-failure starts nothing.
const hungUp = 128 + int(syscall.SIGHUP)

// signalPatience is how long the process waits for its own signal. It never comes
// if the parent had it ignored, as shells do with SIGINT for what they run in the
// background: Reset restores that.
const signalPatience = time.Second

// EndBy ends the process by the signal that stopped it, as supervisors expect of
// a program that was told to stop. It returns the exit code if that cannot be:
// process 1 of a container cannot be ended by its own signal.
func EndBy(sig os.Signal) (code int) {
	s, ok := sig.(syscall.Signal)
	switch {
	case !ok || os.Getpid() == 1:
		return 0
	case s == syscall.SIGHUP:
		return hungUp
	}
	signal.Reset(s)
	_ = syscall.Kill(os.Getpid(), s)
	<-time.After(signalPatience)
	return 0
}
