package clientcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// commandLine is what was typed for a command of the table.
type commandLine struct {
	cmd    *command
	before *flags.Set // the global flags before the command's name
	after  *flags.Set // the flags after the name
	words  []string   // the arguments
}

// clusterFlags are the ways to name the cluster, of which only one can count.
var clusterFlags = []string{"endpoints", "endpoint", "peers", "discovery-srv"}

// loginFlags say how to log in. They may be empty, so that one script can serve clusters with and
// without TLS or passwords. A cluster that needs such a flag then refuses the command.
var loginFlags = []string{"ca-file", "cert-file", "key-file", "username", "password-file"}

// conditionFlags limit a write to a key in a certain state. The API takes "" and 0 for no condition.
var conditionFlags = []string{"swap-with-value", "swap-with-index", "with-value", "with-index"}

// check refuses a command line of which a part would have no effect. It runs before the command
// reads or sends anything. A missing argument is left to the command, which knows when it needs one.
func (l commandLine) check(s *session.Session) error {
	if l.cmd.isForShells() || (s.Etcdctl && l.cmd.isOfEtcd()) {
		return nil
	}
	for _, check := range []func() error{
		l.checkFlags, l.checkDashes, l.checkWords, l.checkConditions, l.checkGlobalFlags, l.checkRules, s.CheckFlags,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// checkFlags checks both sides of the command's name apart. A shell's alias may put defaults before
// the name, and a flag after the name outranks those.
func (l commandLine) checkFlags() error {
	if err := l.before.Check(loginFlags...); err != nil {
		return err
	}
	return l.after.Check(slices.Concat(loginFlags, conditionFlags)...)
}

// checkDashes checks the "--" in front of another program's command line. A word that is missing or
// surplus there would shift all others, as in `elect /leader $UNSET -- ./serve`.
func (l commandLine) checkDashes() error {
	own, _, hasProgram := l.cmd.parameters()
	switch dashes := l.after.Dashes; {
	case !hasProgram:
		return nil
	case dashes < 0 && l.cmd.rest == 0 && len(l.words) > 0:
		return errors.New("-- is missing before the arguments")
	case dashes < 0:
		return nil
	case dashes < len(own):
		return fmt.Errorf("%s is missing before --", own[dashes])
	case dashes > len(own):
		return errors.New("there are too many arguments before --. Quote an argument that has spaces. " +
			"If that -- belongs to the command, put another -- in front of the command")
	case l.cmd.rest > 0 && len(l.words) == dashes:
		return errors.New("COMMAND is missing after --")
	}
	return nil
}

// checkWords quotes no argument, because it may be a part of a secret.
func (l commandLine) checkWords() error {
	own, program, hasProgram := l.cmd.parameters()
	if len(l.words) > len(own) && !hasProgram {
		return errors.New("there are too many arguments. Quote an argument that has spaces")
	}
	for i, name := range append(own, program) {
		if i < len(l.words) && l.words[i] == "" && name != "VALUE" {
			return fmt.Errorf("%s is empty", name)
		}
	}
	return nil
}

// checkConditions refuses a conditional write that would compare nothing. An empty value may stand
// beside an index, because a key may really have that value.
func (l commandLine) checkConditions() error {
	void := ""
	for _, name := range conditionFlags {
		if !l.after.Has(name) {
			continue
		}
		if fl := l.after.Lookup(name); fl.Value.String() != fl.DefValue {
			return nil
		}
		void = name
	}
	if void == "" {
		return nil
	}
	return fmt.Errorf("--%s would compare nothing, because an empty value or the index 0 means no condition. "+
		"Give the key's value or index, or omit the flag", void)
}

// checkGlobalFlags refuses the flags of every command where they would have no effect.
func (l commandLine) checkGlobalFlags() error {
	if l.before.Has("version") || l.after.Has("version") {
		return errors.New("--version and -v print the version, and go with no command. To see the requests, give --debug")
	}
	named := slices.DeleteFunc(slices.Clone(clusterFlags), func(name string) bool {
		return !l.before.Has(name) && !l.after.Has(name)
	})
	if len(named) > 1 {
		return fmt.Errorf("--%s and --%s both name the cluster. Give only one of them", named[0], named[1])
	}
	return nil
}

// A rule refuses parts of a command line that do not go together. It names a flag with its dashes,
// and an argument as the command's help does.
type rule func(commandLine) error

func (l commandLine) checkRules() error {
	for _, rule := range l.cmd.rules {
		if err := rule(l); err != nil {
			return err
		}
	}
	return nil
}

// needs is the rule that some parts have an effect only beside another part.
func needs(needed string, parts ...string) rule {
	return func(l commandLine) error {
		if i := slices.IndexFunc(parts, l.has); i >= 0 && !l.has(needed) {
			return fmt.Errorf("%s has no effect without %s", parts[i], needed)
		}
		return nil
	}
}

// excludes is the rule that one part leaves some other parts without an effect.
func excludes(winner string, parts ...string) rule {
	return func(l commandLine) error {
		if i := slices.IndexFunc(parts, l.has); i >= 0 && l.has(winner) {
			return fmt.Errorf("%s has no effect with %s", parts[i], winner)
		}
		return nil
	}
}

// ignores is the rule that a command has no use for some global flags. They may still stand before
// the command's name, as the defaults of a shell's alias.
func ignores(why string, names ...string) rule {
	return func(l commandLine) error {
		if i := slices.IndexFunc(names, l.after.Has); i >= 0 {
			return fmt.Errorf("--%s has no effect, because %s %s", names[i], l.cmd.name, why)
		}
		return nil
	}
}

// offline is the rule of the commands that only work on files.
var offline = ignores("contacts no member", slices.Concat(clusterFlags, loginFlags, []string{"no-sync"})...)

// has reports whether the line has a flag after the command's name, or an argument.
func (l commandLine) has(part string) bool {
	if name, isFlag := strings.CutPrefix(part, "--"); isFlag {
		return l.after.Has(name)
	}
	own, _, _ := l.cmd.parameters()
	return len(l.words) > slices.Index(own, part)
}

// parameters reads the names of a command's arguments from its help. If "--" and a command line may
// follow them, program is the name of that line's first word.
func (c *command) parameters() (own []string, program string, hasProgram bool) {
	names := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(c.words))
	dashes := slices.Index(names, "--")
	if dashes < 0 {
		return names, "", false
	}
	return names[:dashes], names[dashes+1], true
}
