package clientcmd

import (
	"slices"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/localcmd"
	"pando/internal/cli/session"
)

// table is a list of commands. This file finds the command that a line names.
type table []*command

// newAuthCommands are the commands of auth that etcd's v2 client lacks.
var newAuthCommands = []string{"auth status", "auth who", "auth export", "auth import"}

// commandsOf returns the commands that the program has under its name. To etcdctl, `auth status` is
// a command of the v3 client.
func commandsOf(con *console.Console) table {
	return slices.DeleteFunc(commands(), func(c *command) bool {
		return con.Etcdctl && (c.local || slices.Contains(newAuthCommands, c.name))
	})
}

// listed returns the commands that help and completion show.
func (t table) listed() table { return slices.DeleteFunc(slices.Clone(t), (*command).isForShells) }

// named returns the command of that name, or nil.
func (t table) named(name string) *command {
	for _, c := range t {
		spelled := name
		if c.local {
			spelled = strings.ToLower(name)
		}
		if spelled == c.name || slices.Contains(c.also, spelled) {
			return c
		}
	}
	return nil
}

// group returns the commands of two words that begin with this one.
func (t table) group(word string) table {
	return slices.DeleteFunc(slices.Clone(t), func(c *command) bool { return !strings.HasPrefix(c.name, word+" ") })
}

// begins reports whether a word is a command, or the first word of several.
func (t table) begins(word string) bool { return t.named(word) != nil || len(t.group(word)) > 0 }

// resolve returns the command that the words begin with, or nil, and the words without its name.
// Flags may stand between the two words of a name, as in `member --debug list`.
func (t table) resolve(words []string) (*command, []string) {
	if len(words) == 0 {
		return nil, nil
	}
	first, rest := words[0], words[1:]
	alone := t.named(first)
	if alone != nil {
		first = alone.name
	}
	between := flagsOf(alone, session.GlobalFlags())
	if between.Parse(rest) != nil || between.NArg() == 0 {
		return alone, rest
	}
	at := len(rest) - between.NArg()
	if alone != nil && slices.Contains(rest[:at], "--") { // `cert --out DIR -- list` names a certificate
		return alone, rest
	}
	if c := t.named(first + " " + rest[at]); c != nil {
		return c, slices.Concat(rest[:at], rest[at+1:])
	}
	return alone, rest
}

// commandFirst turns `--data-dir DIR token` into `token --data-dir DIR`, and likewise for the other
// flags and commands that find a member. It leaves all other command lines as they are.
func (t table) commandFirst(args []string) []string {
	f := flags.New("")
	localcmd.DefineMemberFlags(f)
	f.Inherit(session.GlobalFlags())
	if f.Parse(args) != nil || !slices.ContainsFunc([]string{"data-dir", "name", "config-file"}, f.Has) {
		return args
	}
	if c := t.named(f.Arg(0)); c == nil || !c.onMember {
		return args
	}
	at := len(args) - f.NArg()
	return slices.Concat(args[at:at+1], args[:at], args[at+1:])
}
