package ctl

import (
	"errors"
	"flag"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	durations "pando/internal/host/duration"
)

// flags are those of one command, with a second name for some of them.
type flags struct {
	*flag.FlagSet
	short map[string]string // flag → the letter that stands for it too

	wordsAfterDashes int // how many words parse has found after "--"
}

func newFlags(name string) *flags {
	f := &flags{FlagSet: flag.NewFlagSet(name, flag.ContinueOnError), short: map[string]string{}}
	f.SetOutput(io.Discard) // the caller prints the error
	f.Usage = func() {}
	return f
}

// alias gives a flag another name.
func (f *flags) alias(name, other string) {
	f.Var(f.Lookup(name).Value, other, "")
	if len(other) == 1 {
		f.short[name] = other
	}
}

// ttl defines --ttl.
func (f *flags) ttl() *duration {
	var d duration
	f.Var(&d, "ttl", "`Seconds` until the key expires, or 30s, 5m, 7d. 0: never.")
	return &d
}

// duration is a flag.Value: whole seconds, as etcd's client has them, or a number with a unit.
type duration time.Duration

func (d *duration) String() string { return time.Duration(*d).String() }

func (d *duration) Set(text string) error {
	value, err := durations.Parse(text, time.Second)
	if err != nil {
		value, err = durations.Parse(text+"s", time.Second) // 1m30
	}
	if err != nil {
		return errors.New("parse error") // the words of package flag, which scripts have seen
	}
	*d = duration(value)
	return nil
}

// exactlyOne is for flags that exclude each other.
func exactlyOne(given ...bool) bool {
	first := slices.Index(given, true)
	return first >= 0 && !slices.Contains(given[first+1:], true)
}

// negative is what looks like a flag and is a value: `set /a -5`.
var negative = regexp.MustCompile(`^-[0-9.]+$`)

// parse reads flags wherever they stand between the words, and returns the words. What follows "--" are words.
// With rest > 0 flags end behind that many words: what comes then is a command line of its own.
func (f *flags) parse(args []string, rest int) (words []string, err error) {
	for len(args) > 0 {
		word := args[0]
		switch {
		case word == "--":
			f.wordsAfterDashes = len(args) - 1
			return append(words, args[1:]...), nil
		case strings.HasPrefix(word, "-") && word != "-" && !negative.MatchString(word):
			n := flagLength(f.FlagSet, args)
			if err := f.Parse(args[:n]); err != nil {
				return nil, err
			}
			args = args[n:]
		case rest > 0 && len(words) == rest:
			return append(words, args...), nil
		default:
			words, args = append(words, word), args[1:]
		}
	}
	return words, nil
}

// flagLength is how many words the flag takes that args begin with.
func flagLength(set *flag.FlagSet, args []string) int {
	name, _, inline := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
	fl := set.Lookup(name)
	if fl == nil || inline || isBool(fl) || len(args) == 1 {
		return 1
	}
	return 2
}

func isBool(fl *flag.Flag) bool {
	b, ok := fl.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// globals are the flags that every command takes.
type globals struct {
	endpoints, endpoint, peers string
	discoverySRV               string
	insecureDiscovery          bool
	noSync, debug              bool
	certFile, keyFile, caFile  string
	username, passwordFile     string
	timeout, totalTimeout      time.Duration
	help, version              bool
}

const (
	defaultTimeout      = 2 * time.Second
	defaultTotalTimeout = 5 * time.Second
)

// globalFlags returns the flags that every command takes, for a caller that needs no values.
func globalFlags() *flags { return newSession(&console{}, nil).defineFlags() }

// defineFlags returns the flags that may stand before a command as well as after it. Their values
// are stored in the session, and are reset to their defaults.
func (s *session) defineFlags() *flags {
	f := newFlags("")
	f.StringVar(&s.endpoints, "endpoints", "", "`URLs` of members, separated by commas. Default: this machine.")
	f.StringVar(&s.endpoint, "endpoint", "", "Older name of --endpoints.")
	f.StringVar(&s.peers, "peers", "", "Oldest name of --endpoints.")
	f.alias("peers", "C")
	f.StringVar(&s.discoverySRV, "discovery-srv", "", "DNS `domain` whose SRV records name the members.")
	f.alias("discovery-srv", "D")
	f.BoolVar(&s.insecureDiscovery, "insecure-discovery", false, "Also use SRV records of members without TLS.")
	f.StringVar((*string)(&s.output), "output", "simple", "`Format`: simple, extended or json.")
	f.alias("output", "o")
	f.BoolVar(&s.v3, "v3", false, "Work on the keys, users and roles of the v3 API, not those of v2.")
	f.BoolVar(&s.noSync, "no-sync", false, "Ask only the given endpoints, even if they fail and other members run.")
	f.BoolVar(&s.debug, "debug", false, "Show each request as a curl command.")
	f.StringVar(&s.certFile, "cert-file", "", "PEM `file`: the certificate to show.")
	f.alias("cert-file", "cert")
	f.StringVar(&s.keyFile, "key-file", "", "PEM `file`: its key.")
	f.alias("key-file", "key")
	f.StringVar(&s.caFile, "ca-file", "", "PEM `file`: the CAs that members are checked against.")
	f.alias("ca-file", "cacert")
	f.StringVar(&s.username, "username", "", "`NAME:PASSWORD`, or NAME to be asked for the password.")
	f.alias("username", "u")
	f.StringVar(&s.passwordFile, "password-file", "", "`File` with the password: other users can see a command's arguments.")
	durations.Var(f.FlagSet, &s.timeout, "timeout", defaultTimeout, "`Duration` that a member may take to begin its answer.")
	durations.Var(f.FlagSet, &s.totalTimeout, "total-timeout", defaultTotalTimeout,
		"`Duration` that the command may take. Long-running commands have no limit unless it is given.")
	f.BoolVar(&s.help, "help", false, "Explain the command.")
	f.alias("help", "h")
	f.BoolVar(&s.version, "version", false, "Print the version.")
	f.alias("version", "v")
	return f
}

// inherit adds the flags of another set, but for those that f has itself: `lock --timeout` is not the client's.
func (f *flags) inherit(other *flags) {
	other.VisitAll(func(fl *flag.Flag) {
		if f.Lookup(fl.Name) == nil {
			f.Var(fl.Value, fl.Name, fl.Usage)
		}
	})
}
