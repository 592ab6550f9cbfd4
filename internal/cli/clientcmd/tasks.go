package clientcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// This file groups the commands of the client and of the server by what people want to do. The
// help and the completion of pando follow it.

// task is a heading, and the first words of its commands.
type task struct{ heading, words string }

// EachCommand calls show for each command, in the order of their table.
type EachCommand func(show func(name, args, about string))

// allTasks puts the everyday commands first. A command of the client need not be named here: see arrange.
var allTasks = []task{
	{"Read and write keys", "get set ls rm watch edit cp mv mk update"},
	{"Work on directories", "tree du mkdir rmdir setdir updatedir prune"},
	{"Check a cluster", "status cluster-health health top history bench"},
	{"Back up and recover", "backup restore undo inspect dump-log"},
	{"Copy and compare", "export import diff mirror"},
	{"Coordinate programs", "lock elect exec-watch"},
	{"Run a cluster", "serve local member token"},
	{"Control access", "user role auth cert env"},
	{"Move from etcd or v2", "migrate share"},
	{"About this program", "help version completion"},
}

// TaskWords returns the first words that are named above. They include all commands of the server.
func TaskWords() (words []string) {
	for _, task := range allTasks {
		words = append(words, strings.Fields(task.words)...)
	}
	return words
}

// arrangeTasks returns the tasks with every command. A command that no task names joins the task of the
// command before it.
func arrangeTasks(each EachCommand) []task {
	tasks, current := slices.Clone(allTasks), 0
	each(func(name, _, _ string) {
		first, _, _ := strings.Cut(name, " ")
		i := slices.IndexFunc(tasks, func(t task) bool { return slices.Contains(strings.Fields(t.words), first) })
		if i >= 0 {
			current = i
		} else {
			tasks[current].words += " " + first
		}
	})
	return tasks
}

// SummarizeTasks prints a line for each task.
func SummarizeTasks(to io.Writer, each EachCommand) {
	for _, task := range arrangeTasks(each) {
		fmt.Fprintf(to, "  %-22s %s\n", task.heading, strings.ReplaceAll(task.words, " ", ", "))
	}
}

// ListTasks prints a line for each command, under the heading of its task.
func ListTasks(to io.Writer, each EachCommand) {
	lines := map[string]string{}
	each(func(name, _, about string) {
		first, _, _ := strings.Cut(name, " ")
		lines[first] += fmt.Sprintf("  %-16s %s\n", name, about)
	})
	fmt.Fprintln(to, "usage: pando [flags] COMMAND [flags] ...")
	for _, task := range arrangeTasks(each) {
		fmt.Fprintf(to, "\n%s:\n", task.heading)
		for word := range strings.FieldsSeq(task.words) {
			fmt.Fprint(to, lines[word])
		}
	}
	fmt.Fprintln(to, "\npando COMMAND --help explains a command. With -o json, it prints its data as JSON.")
}
