package config

import (
	"flag"
	"slices"
	"strings"
)

// goneFlags are switches of etcd 0.4 that 2.3 still reads and does nothing with (docs/dev/spec/server.md,
// section 2).
var goneFlags = []string{
	"cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer",
	"max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v", "vv",
}

// foreignSwitches and foreignFlags are those of etcd 3.2 to 3.6 that belong to bbolt, or to what Pando always does or never. Unit files
// and configuration files have them. Others that begin with one of foreignPrefixes are taken for the same.
var (
	foreignSwitches = []string{
		"initial-election-tick-advance", "next-cluster-version-compatible", "pre-vote",
		"unsafe-no-fsync",
		"experimental-memory-mlock", "experimental-stop-grpc-service-on-defrag",
		"experimental-txn-mode-write-with-shared-buffer", "experimental-v3demo",
		"memory-mlock",
	}
	foreignFlags = []string{
		"backend-batch-interval", "backend-batch-limit", "backend-bbolt-freelist-type",
		"experimental-backend-bbolt-freelist-type", "experimental-bootstrap-defrag-threshold-megabytes",
		"experimental-compaction-batch-limit",
		"experimental-compaction-sleep-interval",
		"experimental-downgrade-check-time", "experimental-gRPC-addr",
		"experimental-snapshot-catch-up-entries", "experimental-snapshot-catchup-entries",
		"experimental-warning-apply-duration", "client-cert-file", "client-key-file", "logger",
		"raft-read-timeout", "raft-write-timeout", "self-signed-cert-validity",
		"bootstrap-defrag-threshold-megabytes", "compaction-batch-limit", "compaction-sleep-interval",
		"downgrade-check-time", "max-learners", "snapshot-catchup-entries",
		"warning-apply-duration", "warning-unary-request-duration",
	}
	foreignPrefixes = []string{"experimental-", "feature-gate"}
)

// ignored is the flag.Value of a flag whose value nobody reads.
type ignored struct {
	text   string
	needed bool // a word behind the flag is its value
	gone   bool // a flag of etcd 0.4
}

func (i *ignored) String() string        { return i.text }
func (i *ignored) Set(text string) error { i.text = text; return nil }

// IsBoolFlag tells package flag that a word behind the flag is not its value. -max-result-buffer=5 was valid once.
func (i *ignored) IsBoolFlag() bool { return !i.needed }

// ignoredGroup defines flags whose value nobody reads, but for those that the groups before it have.
func (f *flags) ignoredGroup(title string, switches, valued []string) {
	set := flag.NewFlagSet(title, flag.ContinueOnError)
	for i, names := range [][]string{switches, valued} {
		for _, name := range names {
			if f.all.Lookup(name) == nil {
				set.Var(&ignored{needed: i == 1, gone: valued == nil}, name, "")
			}
		}
	}
	set.VisitAll(func(fl *flag.Flag) { f.all.Var(fl.Value, fl.Name, "") })
	f.groups = append(f.groups, group{title: title, set: set, terse: true})
}

// acceptFuture defines the flags of later versions of etcd that the command line has and that mean nothing here either.
func (f *flags) acceptFuture(args []string) {
	for i, arg := range args {
		name, _, hasValue := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
		if arg == name || !isForeign(name) || f.all.Lookup(name) != nil {
			continue
		}
		next := i+1 < len(args) && !strings.HasPrefix(args[i+1], "-")
		f.all.Var(&ignored{needed: next && !hasValue}, name, "")
	}
}

// isForeign reports whether an unknown setting is one of those that etcd 3.x has on trial, of which none is about the v2 API.
func isForeign(name string) bool {
	return slices.ContainsFunc(foreignPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// noMeaning is the warning about a setting, which it names, that is accepted and ignored.
const noMeaning = "%s has no meaning for pando, and is ignored"

// noteIgnored warns of each flag that was given and means nothing here.
func (f *flags) noteIgnored() {
	f.all.VisitAll(func(fl *flag.Flag) {
		switch i, ok := fl.Value.(*ignored); {
		case !ok || !f.given(fl.Name):
		case i.gone:
			f.warn("flag %q is no longer supported - ignoring.", "-"+fl.Name)
		default:
			f.warn(noMeaning, f.from[fl.Name])
		}
	})
}
