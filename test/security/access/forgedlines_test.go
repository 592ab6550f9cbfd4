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
	server.Put(t, g.Endpoint, dir+"/k", "v")
	for _, args := range [][]string{{"get", dir + "/missing"}, {"mkdir", dir}, {"rm", dir}, {"share", dir}} {
		shown := g.onTerminal(args...)
		if !strings.Contains(shown, "forged") || strings.Contains(shown, "\nforged") {
			t.Errorf("%q shows %q, want the name, but not at the beginning of a line", args, shown)
		}
	}
}
