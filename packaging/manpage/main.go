// Manpage prints the page pando(1), which it makes from the help of a binary.
//
//	manpage PROGRAM VERSION DATE
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

const head = `.TH PANDO 1 "%s" "Pando %s"
.nh
.ad l
.SH NAME
pando \- a replicated key-value store with etcd's v2 and v3 APIs, and its client
.SH SYNOPSIS
.B pando
.RI [ flags ]
.br
.B pando
.I command
.RI [ flags "] [" arguments ]
.SH DESCRIPTION
Without a command, pando starts a server.
.B pando help
.I command
prints a command's arguments, flags and examples.
`

const tail = `.SH FILES
.TP
.I /etc/default/pando
The settings of the service, as variables.
.TP
.I /var/lib/pando
The data of the service.
.SH SEE ALSO
The manual is in
.IR /usr/share/doc/pando/docs ,
and on each server's web page at /ui/.
`

var (
	heading = regexp.MustCompile(`^\S.*:$`)
	command = regexp.MustCompile(`^  (\S.*?)  +(\S.*)$`)
	escapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, `"`, `\(dq`,
		",", `,\:`) // a long list may break after a comma
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: manpage PROGRAM VERSION DATE")
	}
	page := fmt.Sprintf(head, os.Args[3], os.Args[2])
	for _, section := range []struct{ title, topic, begin string }{
		{"COMMANDS", "commands", "\n\n"},
		{"CLIENT OPTIONS", "common", "Common flags:"},
		{"SERVER OPTIONS", "flags", "Each flag "},
	} {
		cmd := exec.Command(os.Args[1], "help", section.topic)
		cmd.Env = []string{} // the builder's variables must not change the page
		help, err := cmd.CombinedOutput()
		begin := strings.Index(string(help), section.begin)
		if err != nil || begin < 0 {
			log.Fatalf("%v does not print %q: %v\n%s", cmd, section.begin, err, help)
		}
		page += ".SH " + section.title + "\n" + toRoff(string(help[begin:]))
	}
	if _, err := fmt.Print(page + tail); err != nil {
		log.Fatal(err)
	}
}

// toRoff marks up the headings, commands and flags of a help text. The rest becomes paragraphs.
func toRoff(help string) string {
	var page strings.Builder
	lines := strings.Split(strings.TrimSpace(help)+"\n", "\n")
	for i, line := range lines[:len(lines)-1] {
		next, columns := lines[i+1], command.FindStringSubmatch(line)
		switch {
		case line == "" && heading.MatchString(next):
		case line == "":
			page.WriteString(".PP\n")
		case heading.MatchString(line):
			fmt.Fprintf(&page, ".SS %s\n", escape(strings.TrimSuffix(line, ":")))
		case strings.HasPrefix(line, "  -") && strings.HasPrefix(next, "    "):
			fmt.Fprintf(&page, ".TP\n.B %s\n", escape(line))
		case columns != nil:
			fmt.Fprintf(&page, ".TP 18\n.B %s\n%s\n", escape(columns[1]), escape(columns[2]))
		default:
			fmt.Fprintln(&page, escape(line))
		}
	}
	return page.String()
}

// escape keeps roff from taking text for a request, and from printing typographic hyphens and quotes.
func escape(text string) string { return `\&` + escapes.Replace(strings.TrimSpace(text)) }
