package config

import (
	"errors"
	"flag"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// setting is a flag as the command line, the environment and the configuration file see it. All
// three set it with the text that they find. It understands what people write: quotes that only a
// shell would remove, the numbers of YAML, and units.
type setting struct {
	flag.Value // as it was defined
	name       string
	flags      *flags
	taken      bool // it was given a value
}

// Set implements flag.Value.
func (s *setting) Set(text string) error {
	before := s.String()
	err := s.set(text)
	if err != nil && bare(text) == "" { // as a template leaves it: not given
		s.flags.forget(s.name)
		s.flags.warn("--%s is empty, and counts as not given", s.name)
		_ = s.Value.Set(before) // only numbers and switches lose their value to an error
		return nil
	}
	s.taken = true
	return err
}

func (s *setting) set(text string) error {
	text = s.flags.bareValue(s.name, text, false)
	if err := s.flags.checkExpanded(s.name, text); err != nil {
		return err
	}
	text, err := s.plain(text)
	if err != nil {
		return err
	}
	if s.name == "backup-every" && isWholeNumber(text) && text != "0" {
		s.flags.remark(s.name, "a number without a unit counts as milliseconds: write a time such as 60m")
	}
	if c, ok := s.Value.(*choice); ok {
		text = choiceText(text, c.of)
	}
	switch {
	case s.IsBoolFlag():
		return explainParseError(s.Value.Set(text), "must be true or false")
	case s.isNumber():
		return explainParseError(s.Value.Set(numberText(text)), "must be a whole number")
	}
	return s.Value.Set(text)
}

// IsBoolFlag tells package flag that a word behind the flag is not its value.
func (s *setting) IsBoolFlag() bool {
	b, ok := s.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

func (s *setting) isNumber() bool {
	if g, ok := s.Value.(flag.Getter); ok {
		switch g.Get().(type) {
		case int, int64, uint, uint64:
			return true
		}
	}
	return false
}

// explainParseError replaces the words "parse error" of package flag, which say nothing about the
// right form.
func explainParseError(err error, rightForm string) error {
	if err != nil && err.Error() == "parse error" {
		return errors.New(rightForm)
	}
	return err
}

// switchText turns the words that YAML has for a switch, in any case, into those that package flag
// reads. Flags and variables take only the latter, as etcd's do.
func switchText(text string) string {
	switch strings.ToLower(text) {
	case "yes", "y", "on", "true":
		return "true"
	case "no", "n", "off", "false":
		return "false"
	}
	return text
}

// choiceText turns a word into one of those that a choice has: they are in lower case, and YAML
// tools write false for off.
func choiceText(text string, of []string) string {
	text = strings.ToLower(text)
	if word := map[string]string{"true": "on", "false": "off"}[text]; slices.Contains(of, word) {
		return word
	}
	return text
}

// numberText turns a whole number with a sign, a fraction of zeros or an exponent into digits.
func numberText(text string) string {
	text = strings.TrimPrefix(text, "+")
	if !strings.ContainsAny(text, ".eE") || strings.HasPrefix(text, "0x") {
		return text
	}
	const exact = 1 << 53 // up to here a float64 holds every whole number
	if n, err := strconv.ParseFloat(text, 64); err == nil && n == math.Trunc(n) && math.Abs(n) < exact {
		return strconv.FormatInt(int64(n), 10)
	}
	return text
}

// remark is a warning about the text of a flag, written before it is known where the text came
// from.
type remark struct{ flag, text string }

func (f *flags) remark(flagName, text string) {
	if r := (remark{flagName, text}); !slices.Contains(f.remarks, r) {
		f.remarks = append(f.remarks, r)
	}
}

// forget drops the remarks about a flag whose text did not count.
func (f *flags) forget(flagName string) {
	f.remarks = slices.DeleteFunc(f.remarks, func(r remark) bool { return r.flag == flagName })
}

// noteRemarks makes warnings of the remarks, one for each text.
func (f *flags) noteRemarks() {
	for len(f.remarks) > 0 {
		text, others := f.remarks[0].text, f.remarks[:0:0]
		var sources []string
		for _, r := range f.remarks {
			if r.text == text {
				sources = append(sources, f.from[r.flag])
			} else {
				others = append(others, r)
			}
		}
		f.warn("%s: %s", strings.Join(sources, ", "), text)
		f.remarks = others
	}
}

// bareValue removes what an env file that no shell reads leaves around a value: blanks, a carriage
// return, quotes and, if comments is set, a comment behind it. If a file or directory has the whole
// text as its name, the text stays as it is: there may be data in it.
func (f *flags) bareValue(flagName, text string, comments bool) string {
	bare := strings.TrimSpace(text)
	if line, continued := strings.CutSuffix(bare, " \\"); continued {
		bare = strings.TrimSpace(line)
	}
	if inner, rest, ok := quoted(bare); ok && (rest == "" || comments && rest[0] == '#') {
		bare = strings.TrimSpace(inner)
	} else if comments {
		bare = strings.TrimSpace(comment.ReplaceAllString(bare, ""))
	}
	switch {
	case bare == text:
	case isPath(flagName) && exists(text):
		f.remark(flagName, "quotes, spaces or a comment are part of the value; there is a file or directory "+
			"of that very name, which is used. Rename it, and write the value alone")
		return text
	default:
		f.remark(flagName, "the quotes, spaces or comment around the value are ignored; "+
			"only a shell understands them. Write the value alone")
	}
	return bare
}

// comment is one behind a value, with the blank before it.
var comment = regexp.MustCompile(`(?s)(\s#|^#\s).*`)

// quotes are pairs of them; web pages and word processors make the curved ones of what was typed.
var quotes = []struct{ open, end string }{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}, {"„", "“"}, {"”", "”"}}

// quoted splits a text that begins with a quoted part into that and what follows.
func quoted(text string) (inner, rest string, ok bool) {
	for _, q := range quotes {
		if behind, found := strings.CutPrefix(text, q.open); found {
			if inner, rest, ok = strings.Cut(behind, q.end); ok {
				return inner, strings.TrimSpace(rest), true
			}
		}
	}
	return "", "", false
}

// isPath reports whether a flag names a file or a directory.
func isPath(flagName string) bool {
	return strings.HasSuffix(flagName, "-dir") || strings.HasSuffix(flagName, "-file") ||
		strings.HasPrefix(flagName, "log-output")
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// list is the flag.Value of a list of words.
type list []string

func (l *list) String() string        { return strings.Join(*l, ",") }
func (l *list) Set(text string) error { *l = SplitList(text); return nil }
