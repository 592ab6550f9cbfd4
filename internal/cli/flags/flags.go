// Package flags extends package flag with aliases, with flags between the arguments, with the kinds of
// values that several commands take, and with a check that no flag is lost. It does no I/O.
package flags

import (
	"cmp"
	"errors"
	"flag"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	durations "pando/config/duration"
)

// Set holds the flags of one command, with a second name for some of them.
type Set struct {
	*flag.FlagSet
	Short map[string]string // flag → the letter that stands for it too

	Uses   []Use // the flags that have been parsed, in their order
	Dashes int   // how many words ParseWords has found before "--"; -1 without "--"

	aliases   map[string]string // other name → flag
	inherited []string          // the flags that came from another set
}

// New returns an empty set, which prints nothing by itself.
func New(name string) *Set {
	f := &Set{FlagSet: flag.NewFlagSet(name, flag.ContinueOnError), Dashes: -1}
	f.Short, f.aliases = map[string]string{}, map[string]string{}
	f.SetOutput(io.Discard) // the caller prints the error
	f.Usage = func() {}
	return f
}

// Alias gives a flag another name.
func (f *Set) Alias(name, other string) {
	f.Var(f.Lookup(name).Value, other, "")
	f.aliases[other] = name
	if len(other) == 1 {
		f.Short[name] = other
	}
}

func (f *Set) mainName(name string) string { return cmp.Or(f.aliases[name], name) }

// TTL defines --ttl.
func (f *Set) TTL() *Duration {
	var d Duration
	f.Var(&d, "ttl", "`Seconds` until the key expires, or 30s, 5m, 7d. 0: never.")
	return &d
}

// Duration is a flag.Value: whole seconds, as etcd's client has them, or a number with a unit.
type Duration time.Duration

func (d *Duration) String() string { return time.Duration(*d).String() }

// Set implements flag.Value.
func (d *Duration) Set(text string) error {
	value, err := durations.Parse(text, time.Second)
	if err != nil {
		value, err = durations.Parse(text+impliedUnit(text), time.Second)
	}
	if err != nil {
		return errors.New("parse error") // the words of package flag, which scripts have seen
	}
	*d = Duration(value)
	return nil
}

// lastUnit matches the unit in front of a final number that has none.
var lastUnit = regexp.MustCompile(`(\pL+)[ ,]*[0-9.]+ *$`)

// impliedUnit returns the unit of the last number in 1m30, 1h30, 1d12 or 1w2, and otherwise "".
func impliedUnit(text string) string {
	found := lastUnit.FindStringSubmatch(text)
	if found == nil {
		return ""
	}
	const day = 24 * time.Hour
	unit, _ := durations.Parse("1"+found[1], durations.NoUnit) // an unknown unit is 0
	return map[time.Duration]string{time.Minute: "s", time.Hour: "m", day: "h", 7 * day: "d"}[unit]
}

// ExactlyOne reports whether exactly one of several flags that exclude each other was given.
func ExactlyOne(given ...bool) bool {
	first := slices.Index(given, true)
	return first >= 0 && !slices.Contains(given[first+1:], true)
}

// dashedValue matches a word that begins with a dash but cannot be a flag: a negative number, PEM,
// or a list or document in YAML.
var dashedValue = regexp.MustCompile(`^(-[0-9.]+$|----|(-|---)(\s|$))`)

// ParseWords reads flags wherever they stand, and returns the other words. Flags end at "--". If rest is
// positive, they also end at the first word after rest words, which begins another command line.
func (f *Set) ParseWords(args []string, rest int) (words []string, err error) {
	for len(args) > 0 {
		word := args[0]
		switch {
		case word == "--":
			f.Dashes = len(words)
			return append(words, args[1:]...), nil
		case strings.HasPrefix(word, "-") && !dashedValue.MatchString(word):
			n := Length(f.FlagSet, args)
			if err := f.Parse(args[:n]); err != nil {
				return nil, err
			}
			args = args[n:]
		case rest > 0 && len(words) == rest:
			if i := slices.Index(args, "--"); i >= 0 {
				f.Dashes = rest + i
			}
			return append(words, args...), nil
		default:
			words, args = append(words, word), args[1:]
		}
	}
	return words, nil
}

// Length returns how many words belong to the flag that args begin with.
func Length(set *flag.FlagSet, args []string) int {
	name, _, inline := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
	fl := set.Lookup(name)
	if fl == nil || inline || IsBool(fl) || len(args) == 1 {
		return 1
	}
	return 2
}

// IsBool reports whether a flag takes no value.
func IsBool(fl *flag.Flag) bool {
	b, ok := fl.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// Inherit adds the flags of another set. The flags of f win: `lock` has its own --timeout.
func (f *Set) Inherit(other *Set) {
	other.VisitAll(func(fl *flag.Flag) {
		if f.Lookup(fl.Name) == nil {
			f.Var(fl.Value, fl.Name, fl.Usage)
			f.inherited = append(f.inherited, fl.Name)
			f.aliases[fl.Name] = other.aliases[fl.Name]
			// Var takes the current value for the default, so the help would print a password.
			f.Lookup(fl.Name).DefValue = fl.DefValue
		}
	})
}

// Inherited reports whether a flag came from another set.
func (f *Set) Inherited(name string) bool { return slices.Contains(f.inherited, name) }

// Name returns the name of the flag in a word such as --ttl=5.
func Name(word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name
}
