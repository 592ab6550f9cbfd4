// Package environ makes tests independent of the shell that starts them.
//
// The make targets clean the environment of every test process. Under a plain `go test`, package
// server does so for the tests that import it.
package environ

import (
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
)

const (
	// cleaned marks the children of a test, which keep what the test has prepared for them.
	cleaned = "PANDO_TEST_CLEANED"
	// saved is the prefix under which the proxy variables are kept.
	saved = "PANDO_TEST_SAVED_"
)

var (
	ofPrograms = regexp.MustCompile(`^(ETCD|PANDO_|AWS_)`)
	ofTests    = regexp.MustCompile(`^PANDO_((TEST|LIVES|SIMULATION|BENCH)_|(CI|KILLS)$)`)
	ofProxies  = regexp.MustCompile(`(?i)^(https?|all|no|grpc)_proxy$`)
)

// Clean removes the variables that configure Pando, etcd and their clients. It also lets child
// processes receive the signals that nohup and a script's `&` ignore.
func Clean() {
	if os.Getenv(cleaned) != "" {
		return
	}
	os.Setenv(cleaned, "1")
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		switch {
		case ofProxies.MatchString(name):
			os.Setenv(saved+name, value)
			os.Unsetenv(name)
		case ofPrograms.MatchString(name) && !ofTests.MatchString(name):
			os.Unsetenv(name)
		}
	}
	for _, sig := range []os.Signal{syscall.SIGINT, syscall.SIGHUP} {
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig) // a child inherits "ignored", but no handler
		}
	}
}

// ForDownloads returns the environment with the user's proxies, for a build that may fetch modules.
func ForDownloads() []string {
	all := os.Environ()
	for i := range all {
		all[i] = strings.TrimPrefix(all[i], saved)
	}
	return all
}
