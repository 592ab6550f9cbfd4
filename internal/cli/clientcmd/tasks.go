package clientcmd

import (
	"fmt"
	"io"
	"strings"
)

// This file groups the commands by what people want to do, for the help of pando.

// task is a heading, and the first words of its commands.
type task struct{ heading, words string }

// allTasks puts the everyday commands first.
var allTasks = []task{
	{"Read and write keys", "get set ls rm watch edit cp mv mk update"},
	{"Work on directories", "tree du mkdir rmdir setdir updatedir prune"},
	{"Check a cluster", "status cluster-health health top history bench"},
	{"Back up and recover", "backup recover restore undo inspect dump-log"},
	{"Copy and compare", "export import diff mirror"},
	{"Coordinate programs", "lock elect exec-watch"},
	{"Run a cluster", "serve local member token rejoin"},
	{"Control access", "user role auth cert env"},
	{"Move from etcd or v2", "migrate share"},
	{"About this program", "help version completion"},
}

// summarizeTasks prints a line for each task.
func summarizeTasks(to io.Writer) {
	for _, task := range allTasks {
		fmt.Fprintf(to, "  %-22s %s\n", task.heading, strings.ReplaceAll(task.words, " ", ", "))
	}
}

// listTasks prints a line for each command, under the heading of its task.
func listTasks(to io.Writer) {
	lines := map[string]string{}
	for _, c := range commands().listed() {
		first, _, _ := strings.Cut(c.name, " ")
		lines[first] += fmt.Sprintf("  %-16s %s\n", c.name, c.about)
	}
	fmt.Fprintln(to, "usage: pando [flags] COMMAND [flags] ...")
	for _, task := range allTasks {
		fmt.Fprintf(to, "\n%s:\n", task.heading)
		for word := range strings.FieldsSeq(task.words) {
			fmt.Fprint(to, lines[word])
		}
	}
	fmt.Fprintln(to, "\npando COMMAND --help explains a command. With -o json, it prints its data as JSON.")
}
