package clientcmd

import (
	"regexp"
	"strings"
	"testing"
)

// TestShortHelp: `pando help` fits two screens, and `pando help flags` explains each of its flags.
func TestShortHelp(t *testing.T) {
	short, whole := printed(t, "help"), printed(t, "help", "flags")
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
	all := commands().listed()
	listTasks(&list)
	for _, c := range all {
		if n := strings.Count(list.String(), "\n  "+c.name+"  "); n != 1 {
			t.Errorf("%s is listed %d times", c.name, n)
		}
	}
	for _, task := range allTasks {
		for word := range strings.FieldsSeq(task.words) {
			if !all.begins(word) {
				t.Errorf("a task names %s, which is no command", word)
			}
		}
	}
}

func TestTheHelpOfGetFitsAScreen(t *testing.T) {
	help := printed(t, "help", "get")
	_, common, _ := strings.Cut(help, "explains:\n")
	if strings.Count(help, "\n") >= 24 || strings.Count(common, "\n") > 2 {
		t.Errorf("want fewer than 24 lines, with the common flags in two:\n%s", help)
	}
}

func TestTheUsageOfBackupHasBothModes(t *testing.T) {
	help := printed(t, "help", "backup")
	for _, usage := range []string{"pando backup [flags] FILE|DIR|-", "pando backup --data-dir DIR --backup-dir COPY"} {
		if !strings.Contains(help, usage) {
			t.Errorf("the help lacks %q:\n%s", usage, help)
		}
	}
}
