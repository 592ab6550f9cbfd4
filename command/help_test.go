package command

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/tasks"
)

// TestShortHelp: `pando help` fits two screens, and `pando help flags` explains each of its flags.
func TestShortHelp(t *testing.T) {
	printed := func(args ...string) string {
		var out strings.Builder
		if code := help(&program{out: &out, errOut: &out}, args); code != 0 {
			t.Fatalf("help %v: status %d: %s", args, code, &out)
		}
		return out.String()
	}
	short, whole := printed(), printed("flags")
	if lines := strings.Count(short, "\n"); lines > 2*24 {
		t.Errorf("%d lines", lines)
	}
	for line := range strings.SplitSeq(short, "\n") {
		if len(line) > 80 {
			t.Errorf("wider than a screen: %s", line)
		}
	}
	flags := regexp.MustCompile(`\n  --[\w-]+`).FindAllString(short, -1)
	if len(flags) < 10 {
		t.Errorf("only these flags: %q", flags)
	}
	for _, name := range flags {
		if !regexp.MustCompile(name + `\s`).MatchString(whole) {
			t.Errorf("there is no such flag: %s", name)
		}
	}
}

// TestEachCommandHasATask: a command without one would be missing from the help, and so from the tests
// that walk it.
func TestEachCommandHasATask(t *testing.T) {
	var want []string
	allCommands(func(name, _, _ string) { want = append(want, strings.Fields(name)[0]) })
	slices.Sort(want)
	want = slices.Compact(want)
	if got := slices.Sorted(slices.Values(tasks.Words())); !slices.Equal(got, want) {
		t.Errorf("package tasks has\n%q\nand the commands are\n%q", got, want)
	}
}
