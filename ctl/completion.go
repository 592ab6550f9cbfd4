package ctl

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/tasks"
)

// completions are what shells load. Each asks the program itself for the words that may come next.
var completions = map[string]string{
	"bash": `_NAME() {
	local IFS=$'\n'
	COMPREPLY=($(NAME complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
	[[ ${COMPREPLY[0]} == */ ]] && compopt -o nospace
}
complete -o default -F _NAME NAME
`,
	"zsh": `#compdef NAME
_NAME() {
	local -a found
	found=("${(@f)$(NAME complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	[[ -n $found ]] || { _files; return }
	compadd -S '' -- ${(M)found:#*/}
	compadd -- ${found:#*/}
}
if [[ $funcstack[1] == _NAME ]]; then _NAME "$@"; else compdef _NAME NAME; fi
`,
	"fish": `function __NAME_complete
	set -l last (commandline -ct)
	set -l found (NAME complete -- (commandline -opc)[2..] "$last" 2>/dev/null)
	set -q found[1]; and printf '%s\n' $found; or __fish_complete_path "$last"
end
complete -c NAME -f -a '(__NAME_complete)'
`,
}

func completion(_ context.Context, s *session, words []string) error {
	script := ""
	if len(words) == 1 {
		script = completions[words[0]]
	}
	if script == "" {
		return usage("Error:  the name of a shell is required: bash, zsh or fish")
	}
	fmt.Fprint(s.out, strings.ReplaceAll(script, "NAME", s.name()))
	return nil
}

// completePatience is how long a shell waits for the names of keys.
const completePatience = time.Second

// complete prints what the last word may become, a line each.
func complete(ctx context.Context, s *session, words []string) error {
	if len(words) == 0 {
		return nil
	}
	before, last := words[:len(words)-1], words[len(words)-1]
	var global *flags
	s.globals, global = newGlobals() // those of the line that is completed
	cmd := (*command)(nil)
	if global.Parse(before) == nil {
		cmd = find(global.Args())
	}
	for _, word := range before {
		if strings.HasPrefix(word, "-") {
			s.given[flagName(word)] = true
		}
	}
	s.v3 = s.v3 || slices.Contains(before, "--v3")
	var found []string
	switch {
	case global.NArg() > 0 && !isCommand(global.Args()) && !s.etcdctl: // it has other flags than the client
	case strings.HasPrefix(last, "-"):
		found = s.flagNames(cmd)
	case cmd == nil:
		found = s.commandWords(global.Args())
	case cmd.takesKey():
		ctx, cancel := context.WithTimeout(ctx, completePatience)
		defer cancel()
		found = s.keysBelow(ctx, last)
	}
	for _, word := range found {
		if strings.HasPrefix(word, last) {
			fmt.Fprintln(s.out, word)
		}
	}
	return nil
}

// takesKey reports whether the first word behind the command is a key.
func (c *command) takesKey() bool {
	for _, word := range []string{"KEY", "[KEY", "DIR", "[DIR", "FROM"} {
		if strings.HasPrefix(c.words, word) {
			return true
		}
	}
	return false
}

func (s *session) flagNames(cmd *command) []string {
	f := newFlags("")
	if cmd != nil {
		cmd.define(f)
	}
	_, global := newGlobals()
	f.inherit(global)
	var names []string
	f.VisitAll(func(fl *flag.Flag) {
		if s.offers(cmd, fl) {
			names = append(names, "--"+fl.Name)
		}
	})
	return names
}

// commandWords are the first words of commands or, behind `member` and the like, the second ones.
func (s *session) commandWords(before []string) []string {
	var words []string
	for _, name := range Names() {
		first, second, _ := strings.Cut(name, " ")
		switch {
		case len(before) == 0:
			words = append(words, first)
		case len(before) == 1 && before[0] == first && second != "" && !s.lacks(name):
			words = append(words, second)
		}
	}
	if len(before) == 0 && !s.etcdctl {
		isListed := func(word string) bool { return slices.Contains(words, word) }
		words = append(words, slices.DeleteFunc(tasks.Words(), isListed)...)
	}
	return words
}

// maxCompletions is how many keys a shell is offered.
const maxCompletions = 10_000

// keysBelow lists the directory that a half-written key is in.
func (s *session) keysBelow(ctx context.Context, begun string) (keys []string) {
	dir := path.Dir(slashed(begun) + "x")
	o := keyspace.ReadOptions{GetOptions: client.GetOptions{Sorted: true}, NoValues: true}
	if s.v3 {
		dir = cmp.Or(begun[:strings.LastIndex(begun, "/")+1], keyspace.Root)
		o.First, o.Last = begun, begun+"\xff"
	}
	c, err := s.newClient()
	if err != nil {
		return nil
	}
	_ = s.through(ctx, c, false, target{}, func(space keyspace.Space) error { // a shell has no place for errors
		l, err := space.Read(ctx, dir, o)
		if err != nil {
			return err
		}
		for e, err := range l.Below {
			if err != nil || s.v3 && len(keys) == maxCompletions {
				return err
			}
			key := s.shown(e.Key)
			if e.Dir {
				key += "/"
			}
			if !s.v3 && !strings.HasPrefix(begun, "/") {
				key = strings.TrimPrefix(key, "/")
			}
			keys = append(keys, key)
		}
		return nil
	})
	return keys
}
