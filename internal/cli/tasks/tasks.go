// Package tasks groups the commands of the client and of the server by what people want to do. The
// help and the completion of pando follow it.
package tasks

import (
	"fmt"
	"io"
	"strings"
)

// all has the first word of each command, the everyday ones first.
var all = []struct{ heading, words string }{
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

// Words returns the first word of each command.
func Words() (words []string) {
	for _, task := range all {
		words = append(words, strings.Fields(task.words)...)
	}
	return words
}

// Summarize prints a line for each task.
func Summarize(to io.Writer) {
	for _, task := range all {
		fmt.Fprintf(to, "  %-22s %s\n", task.heading, strings.ReplaceAll(task.words, " ", ", "))
	}
}

// List prints a line for each command that each passes to show, under the heading of its task.
func List(to io.Writer, each func(show func(name, args, about string))) {
	lines := map[string]string{}
	each(func(name, _, about string) {
		first, _, _ := strings.Cut(name, " ")
		lines[first] += fmt.Sprintf("  %-16s %s\n", name, about)
	})
	fmt.Fprintln(to, "usage: pando [flags] COMMAND [flags] ...")
	for _, task := range all {
		fmt.Fprintf(to, "\n%s:\n", task.heading)
		for word := range strings.FieldsSeq(task.words) {
			fmt.Fprint(to, lines[word])
		}
	}
	fmt.Fprintln(to, "\npando COMMAND --help explains a command. With -o json, it prints its data as JSON.")
}
