package access

import (
	"strings"
	"testing"

	"pando/test/harness/server"
)

func TestNameBeginsNoLineOfAMessage(t *testing.T) {
	t.Parallel()
	const dir = "/a\nforged"
	g := start(t, server.Options{})
	g.ok(g.v3(stranger).Put(g.ctx, dir+"/k", "v")) // so that the v2 commands print a note
	for _, args := range [][]string{{"get", dir + "/k"}, {"set", dir + "/k", "v"}, {"rm", "-r", dir}} {
		shown := g.onTerminal(args...)
		if !strings.Contains(shown, "forged") || strings.Contains(shown, "\nforged") {
			t.Errorf("%q shows %q, want the name, but not at the beginning of a line", args, shown)
		}
	}
}
