package clientcmd

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// otherNames are the names that help explains only within the entry of another flag.
var otherNames = []string{"endpoint", "peers"}

// newSession returns a session that prints into out.
func newSession(out *strings.Builder) *session.Session {
	return session.New(&console.Console{Out: bufio.NewWriter(out), Err: out}, nil)
}

// printed runs a line that has to succeed without a server.
func printed(t *testing.T, args ...string) string {
	var out strings.Builder
	if status := run(t.Context(), newSession(&out), args); status != 0 {
		t.Fatalf("pando %q: status %d: %s", args, status, &out)
	}
	return out.String()
}

func TestHelpAndCompletionOfferExactlyTheAcceptedFlags(t *testing.T) {
	t.Setenv("PANDO_USERNAME", "ann")                    // which --password-file needs
	t.Setenv("ETCDCTL_DISCOVERY_SRV", "example.invalid") // which --insecure-discovery needs
	for _, c := range commands().listed() {
		if c.isServer() { // package config has its flags, and their help
			continue
		}
		accepted := acceptedFlags(t, c)
		name := strings.Fields(c.name)
		completed := strings.Fields(printed(t, slices.Concat([]string{"complete", "--"}, name, []string{"--"})...))
		explained := flagsInHelp(printed(t, append([]string{"help"}, name...)...))
		if !slices.Equal(completed, accepted) {
			t.Errorf("%s accepts\n%v, but completion offers\n%v", c.name, accepted, completed)
		}
		if !slices.Equal(explained, accepted) {
			t.Errorf("%s accepts\n%v, but its help offers\n%v", c.name, accepted, explained)
		}
	}
}

var (
	ownFlagInHelp = regexp.MustCompile(`(?m)^  (?:-\w, )?(--[\w-]+)(?: <|$)`)
	longNames     = strings.NewReplacer(" -o", " --output", " -u", " --username")
)

// flagsInHelp returns the flags that a command's help explains, names or refers to, and --help itself.
func flagsInHelp(help string) []string {
	own, common, _ := strings.Cut(help, "Common flags, which 'pando help common' explains:")
	found := append(strings.Fields(longNames.Replace(common)), "--help")
	for _, entry := range ownFlagInHelp.FindAllStringSubmatch(own, -1) {
		found = append(found, entry[1])
	}
	if strings.Contains(own, "see 'pando help flags'") {
		found = append(found, config.FlagNames()...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// acceptedFlags tries each flag that the parser knows for a command, and returns those that the runner
// lets through. Other names of a flag are left out.
func acceptedFlags(t *testing.T, c *command) []string {
	accepted := map[string]bool{}
	if c.serverFlags { // the runner passes them on as they are
		for _, name := range config.FlagNames() {
			accepted[name] = true
		}
	}
	known := flagsOf(c, session.GlobalFlags())
	known.VisitAll(func(fl *flag.Flag) {
		isOtherName := known.Inherited(fl.Name) && slices.Contains(otherNames, fl.Name)
		for _, value := range []string{"1", "1s", "json", "rsa", "v2"} {
			if !isOtherName && accepts(t, c, fl.Name, value) {
				accepted["--"+fl.Name] = true
				return
			}
		}
	})
	return slices.Sorted(maps.Keys(accepted))
}

// accepts reports whether the runner takes a flag, under its main name, after the command's name.
// The command itself does not run. Its rules are dropped, because they are about several flags.
func accepts(t *testing.T, c *command, name, value string) bool {
	var parsed *flags.Set
	idle := *c
	idle.rules = nil
	idle.define = func(f *flags.Set) session.Action {
		c.define(f)
		parsed = cmp.Or(parsed, f) // --help defines the flags again
		return func(context.Context, *session.Session, []string) error { return nil }
	}
	s := newSession(&strings.Builder{})
	status := idle.run(t.Context(), s, s.DefineFlags(), []string{"--" + name + "=" + value})
	return status == 0 && parsed.Has(name)
}
