package flags

import (
	"fmt"
	"slices"
	"strings"
)

// Use is one occurrence of a flag on a command line.
type Use struct {
	Name  string // the flag's main name, even if an alias was typed
	Value string // as it was typed; "true" for a switch that stands alone

	ownWord bool // the value is the next word, and does not follow an equals sign
}

// Parse is FlagSet.Parse, and also records the flags in f.Uses.
func (f *Set) Parse(args []string) error {
	if err := f.FlagSet.Parse(args); err != nil {
		return err
	}
	read := args[:len(args)-f.NArg()]
	for len(read) > 0 && read[0] != "--" {
		use := Use{Name: f.mainName(Name(read[0])), Value: "true"}
		n := Length(f.FlagSet, read)
		if n == 2 {
			use.Value, use.ownWord = read[1], true
		} else if _, value, inline := strings.Cut(read[0], "="); inline {
			use.Value = value
		}
		f.Uses, read = append(f.Uses, use), read[n:]
	}
	return nil
}

// Has reports whether the command line gives a flag, other than to turn a switch off.
func (f *Set) Has(name string) bool {
	if !slices.ContainsFunc(f.Uses, func(use Use) bool { return use.Name == name }) {
		return false
	}
	fl := f.Lookup(name)
	return !IsBool(fl) || fl.Value.String() == "true"
}

// Repeatable defines a flag that may be given several times. Each value is passed to add.
func (f *Set) Repeatable(name, usage string, add func(string) error) {
	f.Var(collector(add), name, usage)
}

type collector func(string) error

func (c collector) Set(text string) error { return c(text) }
func (c collector) String() string        { return "" }

// Check refuses the flags of a command line that would not do what their author meant: a value that
// a later value replaces, a negative TTL, and the two traces of an unset shell variable: an empty
// value, and a flag in the place of a value. The errors quote no value, because it may be a secret.
func (f *Set) Check(mayBeEmpty ...string) error {
	earlier := map[string]string{}
	for _, use := range f.Uses {
		if use.Value == "" && !slices.Contains(mayBeEmpty, use.Name) {
			return fmt.Errorf("--%s is empty. Give it a value, or omit the flag", use.Name)
		}
		if use.ownWord && f.isFlag(use.Value) {
			return fmt.Errorf("--%s has no value, because a flag follows it. If that word is the value, write --%[1]s=VALUE", use.Name)
		}
		fl := f.Lookup(use.Name)
		if d, ok := fl.Value.(*Duration); ok && *d < 0 {
			return fmt.Errorf("--%s is negative", use.Name)
		}
		value, repeated := earlier[use.Name]
		_, collects := fl.Value.(collector)
		if repeated && value != use.Value && !collects {
			return fmt.Errorf("--%s is given twice, but takes only one value", use.Name)
		}
		earlier[use.Name] = use.Value
	}
	return nil
}

// isFlag reports whether a word is one of the set's flags, or the "--" that ends them.
func (f *Set) isFlag(word string) bool {
	return word == "--" || (strings.HasPrefix(word, "-") && f.Lookup(Name(word)) != nil)
}
