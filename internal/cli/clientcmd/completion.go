package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"pando/client"
	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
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

func completion(_ context.Context, s *session.Session, words []string) error {
	if len(words) != 1 || completions[words[0]] == "" {
		return exit.Usage("Error:  the name of a shell is required: bash, zsh or fish")
	}
	fmt.Fprint(s.Out, strings.ReplaceAll(completions[words[0]], "NAME", s.Program()))
	return nil
}

// completePatience is how long a shell waits for the names of keys.
const completePatience = time.Second

// complete prints what the last word may become, a line each.
func complete(f *flags.Set) session.Action {
	bash := f.Bool("bash", false, "the words are a command line, and the end of it that bash replaces")
	return func(ctx context.Context, s *session.Session, words []string) error {
		var found []string
		switch {
		case !*bash:
			found = candidates(ctx, s, words)
		case len(words) == 2:
			found = bashCandidates(ctx, s, words[0], words[1])
		}
		for _, word := range found {
			fmt.Fprintln(s.Out, word)
		}
		return nil
	}
}

// bashCandidates returns the quoted texts that may replace the end of a command line.
func bashCandidates(ctx context.Context, s *session.Session, line, end string) (texts []string) {
	kept, ok := strings.CutSuffix(line, end)
	if !ok {
		return nil
	}
	beginning := splitBash(kept)
	for _, word := range candidates(ctx, s, splitBash(line).words[1:]) {
		if text, ok := beginning.ending(word); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// candidates returns what the last word may become.
func candidates(ctx context.Context, s *session.Session, words []string) (found []string) {
	if len(words) == 0 {
		return nil
	}
	before, last := words[:len(words)-1], words[len(words)-1]
	if strings.HasPrefix(last, "-") {
		found = flagCandidates(s.Console, before)
	} else {
		found = wordCandidates(ctx, s, before, last)
	}
	return slices.DeleteFunc(found, func(word string) bool { return !strings.HasPrefix(word, last) })
}

// flagCandidates returns the flags that may follow the words.
func flagCandidates(con *console.Console, before []string) []string {
	all, global := commandsOf(con), session.GlobalFlags()
	var names []string
	if !con.Etcdctl && mayStartServer(before) {
		names = config.FlagNames()
	}
	if global.Parse(all.commandFirst(before)) != nil {
		return names
	}
	cmd, _ := all.resolve(global.Args())
	if cmd == nil && global.NArg() > 0 && !all.begins(global.Arg(0)) {
		return names
	}
	if cmd != nil && cmd.serverFlags {
		names = config.FlagNames()
	}
	own, common := offeredFlags(cmd)
	for _, fl := range slices.Concat(own, common) {
		names = append(names, "--"+fl.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// mayStartServer reports whether a command line that begins with these words can be the server's.
func mayStartServer(words []string) bool {
	serverFlags, ok := ServerFlags(words, false)
	return ok && (len(serverFlags) == 0 || config.IsFlag(flags.Name(serverFlags[0])))
}

// wordCandidates returns the commands, choices or keys that may follow the words. It returns nothing
// where a flag's value is due, so that the shell offers files.
func wordCandidates(ctx context.Context, s *session.Session, before []string, begun string) []string {
	all, global := commandsOf(s.Console).listed(), s.DefineFlags() // those of the line that is completed
	if global.Parse(all.commandFirst(before)) != nil {
		return nil
	}
	words := global.Args()
	if len(words) > 1 && words[0] == "help" {
		return all.nextWords(words[1:]...)
	}
	cmd, args := all.resolve(words)
	f := flagsOf(cmd, global)
	arguments, err := f.ParseWords(args, 0) // --endpoints may follow the command
	switch {
	case err != nil:
		return nil
	case cmd == nil && len(arguments) == 0:
		return all.nextWords(words[:min(1, len(words))]...)
	case cmd == nil:
		return nil
	case cmd.name == "help":
		return append(all.nextWords(), cmd.choices...)
	case cmd.takesKey():
		global.Visit(s.NoteFlag)
		f.Visit(s.NoteFlag)
		ctx, cancel := context.WithTimeout(ctx, completePatience)
		defer cancel()
		return slices.DeleteFunc(keysBelow(ctx, s, begun), misleads)
	case len(arguments) == 0:
		return slices.Concat(all.nextWords(cmd.name), cmd.choices)
	}
	return nil
}

// nextWords returns the words that continue the first words of a command's name.
func (t table) nextWords(first ...string) (words []string) {
	beginning := strings.TrimLeft(strings.Join(first, " ")+" ", " ")
	for _, c := range t {
		if rest, ok := strings.CutPrefix(c.name, beginning); ok {
			word, _, _ := strings.Cut(rest, " ")
			words = append(words, word)
		}
	}
	return slices.Compact(words)
}

// misleads reports whether a key would be read as a flag or as several keys, or would control the
// terminal. Any client may have chosen its name.
func misleads(key string) bool {
	return strings.HasPrefix(key, "-") || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl)
}

// takesKey reports whether the first word behind the command is a key.
func (c *command) takesKey() bool {
	return c.takes("endpoints") && slices.ContainsFunc([]string{"KEY", "[KEY", "DIR", "[DIR", "FROM"}, func(word string) bool {
		return strings.HasPrefix(c.words, word)
	})
}

// maxCompletions is how many keys a shell is offered.
const maxCompletions = 10_000

// keysBelow lists the directory that a half-written key is in.
func keysBelow(ctx context.Context, s *session.Session, begun string) (keys []string) {
	typedDir := begun[:strings.LastIndex(begun, "/")+1]
	dir := endpoint.CleanKey(typedDir)
	o := keyspace.ReadOptions{GetOptions: client.GetOptions{Sorted: true}, NoValues: true}
	if s.V3 {
		dir = cmp.Or(typedDir, keyspace.Root)
		o.First, o.Last = begun, begun+"\xff"
	}
	c, err := s.NewClient()
	if err != nil {
		return nil
	}
	_ = s.WithSpaceOf(ctx, c, false, session.Target{}, func(space keyspace.Space) error { // a shell has no place for errors
		l, err := space.Read(ctx, dir, o)
		if err != nil {
			return err
		}
		for e, err := range l.Below {
			if err != nil || s.V3 && len(keys) == maxCompletions {
				return err
			}
			key := s.FormatKey(e.Key)
			if e.Dir {
				key += "/"
			}
			if !s.V3 && !strings.HasPrefix(begun, "/") {
				key = strings.TrimPrefix(key, "/")
			}
			keys = append(keys, key)
		}
		return nil
	})
	return keys
}
