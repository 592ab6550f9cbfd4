package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/clientcmd"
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
	var list strings.Builder
	clientcmd.ListTasks(&list, allCommands)
	var words []string
	allCommands(func(name, _, _ string) {
		words = append(words, strings.Fields(name)[0])
		if n := strings.Count(list.String(), "\n  "+name+" "); n != 1 {
			t.Errorf("%s is listed %d times", name, n)
		}
	})
	for _, word := range clientcmd.TaskWords() {
		if !slices.Contains(words, word) {
			t.Errorf("TaskWords names %s, which is no command", word)
		}
	}
	for _, c := range commands() {
		if !slices.Contains(clientcmd.TaskWords(), c.name) {
			t.Errorf("TaskWords does not name %s, so no shell completes it", c.name)
		}
	}
}

func TestANewCommandIsListedWithItsNeighbour(t *testing.T) {
	table := func(show func(name, args, about string)) {
		for _, name := range []string{"lock", "barrier wait", "barrier open", "get"} {
			show(name, "", "")
		}
	}
	var help strings.Builder
	clientcmd.SummarizeTasks(&help, table)
	clientcmd.ListTasks(&help, table)
	for _, want := range []string{`exec-watch, barrier\n`, `programs:\s+lock\s+barrier wait\s+barrier open\s+Run`} {
		if !regexp.MustCompile(want).MatchString(help.String()) {
			t.Errorf("no %q in:\n%s", want, &help)
		}
	}
}
