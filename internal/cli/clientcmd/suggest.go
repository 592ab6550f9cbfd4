package clientcmd

import (
	"fmt"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/session"
)

// elsewhere are words that etcd 3's client and shells have for commands of ours.
var elsewhere = map[string]string{
	"put": "set", "del": "rm", "delete": "rm", "remove": "rm", "keys": "ls", "list": "ls", "endpoint": "health",
	"snapshot": "backup", "save": "backup", "members": "member list",
}

// refuseUnknown says that a word is no command, and what was probably meant.
func refuseUnknown(con *console.Console, word string) {
	near := commandsOf(con).nearest(word)
	if !con.Etcdctl {
		fmt.Fprintf(con.Err, "pando: unknown command %q%s\n", config.Redacted(word), hintAtWord(word, near))
		fmt.Fprintln(con.Err, "See 'pando help'.")
		return
	}
	hint := ""
	if len(near) > 0 && !slices.Contains(onlyInV3, word) {
		hint = `, did you mean "` + strings.Join(near, `" or "`) + `"?`
	}
	fmt.Fprintf(con.Err, "etcdctl: unknown command %q%s\n", word, hint)
	referToV3(con, word)
	fmt.Fprintln(con.Err, "More: etcdctl --help")
}

// hintAtWord ends pando's refusal of an unknown command.
func hintAtWord(word string, near []string) string {
	if meant := elsewhere[strings.ToLower(word)]; meant != "" {
		return ". " + didYouMean(meant)
	}
	if len(near) > 0 && !config.IsFlag(word) {
		first, _, _ := strings.Cut(near[0], " ")
		return ". " + didYouMean(first)
	}
	_, err := config.Parse([]string{word}) // it knows the flags, and the commands that only etcd has
	_, hint, _ := strings.Cut(fmt.Sprint(err), "is not a valid flag")
	hint, _, _ = strings.Cut(hint, " See 'pando --help'")
	return hint
}

func didYouMean(command string) string { return "Did you mean 'pando " + command + "'?" }

// nearest returns the commands that somebody may have meant: `auth` alone is the beginning of two.
func (t table) nearest(word string) (found []string) {
	word = strings.ToLower(word)
	least := 1 + max(1, min(3, len(word)/3))
	for _, c := range t.listed() {
		for _, name := range append([]string{c.name}, c.also...) {
			first, _, _ := strings.Cut(name, " ")
			switch d := config.Distance(word, first); {
			case d < least:
				least, found = d, []string{c.name}
			case d == least && found != nil:
				found = append(found, c.name)
			}
		}
	}
	return found
}

// onlyInV3 are the commands and flags by which a line that was written for etcd's v3 client is
// recognized.
var onlyInV3 = []string{
	"put", "del", "txn", "compaction", "compact", "alarm", "defrag", "endpoint", "move-leader", "lease",
	"snapshot", "make-mirror", "check", "downgrade", "options",
	"member promote", "auth status", "user delete", "user grant-role", "user revoke-role",
	"role delete", "role grant-permission", "role revoke-permission",
	"--write-out", "--w", "--hex", "--user", "--password", "--auth-jwt-token", "--command-timeout",
	"--dial-timeout", "--keepalive-time", "--keepalive-timeout", "--insecure-transport",
	"--insecure-skip-tls-verify", "--discovery-srv-name", "--d", "--max-request-bytes", "--max-recv-bytes",
	"--prefix", "--from-key", "--keys-only", "--count-only", "--print-value-only", "--rev", "--limit",
	"--order", "--sort-by", "--consistency", "--min-mod-rev", "--max-mod-rev", "--min-create-rev",
	"--max-create-rev", "--prev-kv", "--progress-notify", "--interactive", "--i", "--peer-urls",
	"--learner", "--new-user-password", "--no-password", "--detail",
}

// counterparts are pando's names for flags of etcd's v3 client.
var counterparts = map[string]struct{ flag, advice string }{
	"user":            {"username", "Use --username NAME:PASSWORD."},
	"password":        {"username", "Use --username NAME:PASSWORD, or --password-file."},
	"prefix":          {"recursive", "Use -r for all keys in a directory."},
	"w":               {"output", "Use -o with simple, extended or json."},
	"write-out":       {"output", "Use -o with simple, extended or json."},
	"command-timeout": {"total-timeout", "Use --total-timeout."},
	"dial-timeout":    {"timeout", "Use --timeout before the command."},
}

// hintAtFlag says what to use in place of an unknown flag. cmd is nil for a flag before the command.
// A line for etcdctl with such a flag was written for v3's keys, so it has to go to the v3 client.
func hintAtFlag(con *console.Console, cmd *command, unknown string) {
	f := flagsOf(cmd, session.GlobalFlags())
	counterpart := counterparts[unknown]
	if con.Etcdctl || f.Lookup(counterpart.flag) == nil || (cmd != nil && !cmd.takes(counterpart.flag)) {
		referToV3(con, "--"+unknown)
		return
	}
	fmt.Fprintln(con.Err, counterpart.advice)
}

// referToV3 says how to get the v3 client, if it has the command or flag that was refused.
func referToV3(con *console.Console, refused string) {
	if !slices.Contains(onlyInV3, refused) {
		return
	}
	how := "set ETCDCTL_API=3"
	if !con.Etcdctl {
		how = "call this program by the name etcdctl, with ETCDCTL_API=3"
	}
	if len(refused) == len("--w") && strings.HasPrefix(refused, "--") {
		refused = refused[1:]
	}
	fmt.Fprintf(con.Err, "%q belongs to the client of the v3 API: %s\n", refused, how)
}
