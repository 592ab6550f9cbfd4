package clientcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// commandLine is what was typed for a command of the table.
type commandLine struct {
	cmd    *command
	before *flags.Set // the global flags before the command's name
	after  *flags.Set // the flags after the name
	words  []string   // the arguments

	serverFlags []string // for a command that takes them; the server's parser checks them
}

// parse reads the words that follow the command's name.
func (l *commandLine) parse(args []string) (err error) {
	if l.cmd.serverFlags && l.isForServer(args) {
		args, l.serverFlags = cutOutputFlag(args)
	}
	l.words, err = l.after.ParseWords(args, l.cmd.rest)
	return err
}

// isForServer reports whether the line has the server's flags, and not the client's. Flags that both
// have, such as --cert-file, are the server's unless another flag is only the client's.
func (l *commandLine) isForServer(args []string) bool {
	if slices.ContainsFunc(l.before.Uses, func(use flags.Use) bool { return use.Name != "output" }) {
		return false
	}
	s, client := blankSession()
	if client.Parse(args) != nil {
		return true
	}
	isOnlyOfClient := func(use flags.Use) bool { return use.Name != "output" && !config.IsFlag(use.Name) }
	return !s.NamesEndpoints() && !slices.ContainsFunc(client.Uses, isOnlyOfClient)
}

// cutOutputFlag separates --output and its value from the other words.
func cutOutputFlag(args []string) (output, rest []string) {
	global := session.GlobalFlags()
	for len(args) > 0 {
		n, to := 1, &rest
		if name := flags.Name(args[0]); strings.HasPrefix(args[0], "-") && (name == "o" || name == "output") {
			n, to = flags.Length(global.FlagSet, args), &output
		}
		*to, args = append(*to, args[:n]...), args[n:]
	}
	return output, rest
}

// checkAlias refuses a flag before the command's name that the command may not ignore. The error
// quotes no value, because the value may be a password.
func (l commandLine) checkAlias() error {
	if l.cmd.common.only == nil || l.cmd.common.afterAlias {
		return nil
	}
	for _, use := range l.before.Uses {
		if l.before.Has(use.Name) && !l.cmd.takes(use.Name) {
			return fmt.Errorf("--%s before a command is a flag of the client, which this command does not take", use.Name)
		}
	}
	return nil
}

// conditionFlags limit a write to a key in a certain state. The API takes "" and 0 for no condition.
var conditionFlags = []string{"swap-with-value", "swap-with-index", "with-value", "with-index"}

// check refuses a command line of which a part would have no effect. It runs before the command
// reads or sends anything. A missing argument is left to the command, which knows when it needs one.
func (l commandLine) check(s *session.Session) error {
	if l.cmd.isForShells() || (s.Etcdctl && l.cmd.isOfEtcd()) {
		return nil
	}
	general := []rule{
		commandLine.checkFlags, commandLine.checkDashes, commandLine.checkWords,
		commandLine.checkConditions, commandLine.checkGlobalFlags,
	}
	for _, rule := range append(general, l.cmd.rules...) {
		if err := rule(l); err != nil {
			return err
		}
	}
	return s.CheckFlags()
}

// checkFlags checks both sides of the command's name apart. A shell's alias may put defaults before
// the name, and a flag after the name outranks those.
func (l commandLine) checkFlags() error {
	if err := l.before.Check(loginFlags...); err != nil {
		return err
	}
	return l.after.Check(slices.Concat(loginFlags, conditionFlags, l.cmd.mayBeEmpty)...)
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

// checkGlobalFlags refuses global flags where they would have no effect.
func (l commandLine) checkGlobalFlags() error {
	if l.before.Has("version") || l.after.Has("version") {
		return errors.New("--version and -v print the version, and go with no command. To see the requests, give --debug")
	}
	for _, use := range l.after.Uses {
		if l.after.Inherited(use.Name) && l.after.Has(use.Name) && !l.cmd.takes(use.Name) {
			return fmt.Errorf("--%s has no effect, because %s %s", use.Name, l.cmd.name, l.cmd.common.why)
		}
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
