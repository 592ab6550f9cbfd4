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
	"unicode"
	"unicode/utf8"

	"pando/client"
	"pando/config"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/tasks"
)

// completions are what shells load. Each asks the program itself for the words that may come next.
var completions = map[string]string{
	"bash": `_NAME() {
	local word
	COMPREPLY=()
	while IFS= read -r word; do
		COMPREPLY+=("$word")
	done < <(NAME complete --bash -- "${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
	[[ ${COMPREPLY[0]} == */ ]] && compopt -o nospace 2>/dev/null # bash 3.2 lacks compopt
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
func complete(f *flags) action {
	bash := f.Bool("bash", false, "the words are a command line, and the end of it that bash replaces")
	return func(ctx context.Context, s *session, words []string) error {
		var found []string
		switch {
		case !*bash:
			found = s.candidates(ctx, words)
		case len(words) == 2:
			found = s.bashCandidates(ctx, words[0], words[1])
		}
		for _, word := range found {
			fmt.Fprintln(s.out, word)
		}
		return nil
	}
}

// bashCandidates returns the quoted texts that may replace the end of a command line.
func (s *session) bashCandidates(ctx context.Context, line, end string) (texts []string) {
	kept, ok := strings.CutSuffix(line, end)
	if !ok {
		return nil
	}
	beginning := splitBash(kept)
	for _, word := range s.candidates(ctx, splitBash(line).words[1:]) {
		if text, ok := beginning.ending(word); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// candidates returns what the last word may become.
func (s *session) candidates(ctx context.Context, words []string) (found []string) {
	if len(words) == 0 {
		return nil
	}
	before, last := words[:len(words)-1], words[len(words)-1]
	global := s.defineFlags() // those of the line that is completed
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
	switch isFlag := strings.HasPrefix(last, "-"); {
	case isFlag && !s.etcdctl && mayStartServer(before):
		found = config.FlagNames()
		if global.NArg() == 0 { // a command of the client may still follow
			found = slices.Compact(slices.Sorted(slices.Values(append(found, s.flagNames(nil)...))))
		}
	case global.NArg() > 0 && !isCommand(global.Args()) && !s.etcdctl: // it has other flags than the client
	case isFlag:
		found = s.flagNames(cmd)
	case cmd == nil:
		found = s.commandWords(global.Args())
	case cmd.takesKey():
		f := newFlags("")
		cmd.define(f)
		f.inherit(global)
		_, _ = f.parse(global.Args(), 0) // --endpoints may follow the command
		ctx, cancel := context.WithTimeout(ctx, completePatience)
		defer cancel()
		found = slices.DeleteFunc(s.keysBelow(ctx, last), misleads)
	}
	return slices.DeleteFunc(found, func(word string) bool { return !strings.HasPrefix(word, last) })
}

// mayStartServer reports whether a command line that begins with these words can be the server's.
func mayStartServer(words []string) bool {
	if len(words) == 0 || words[0] == "serve" {
		return true
	}
	return strings.HasPrefix(words[0], "-") && config.IsFlag(flagName(words[0])) && !Wants(words)
}

// misleads reports whether a key would be read as a flag or as several keys, or would control the
// terminal. Any client may have chosen its name.
func misleads(key string) bool {
	return strings.HasPrefix(key, "-") || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl)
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
	global := globalFlags()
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
