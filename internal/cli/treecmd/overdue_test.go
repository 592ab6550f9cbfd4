//go:build long

package treecmd_test

import (
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

// A key stays beyond its TTL while its cluster has no quorum or has just elected a leader. It
// then shows no TTL or a negative one. That does not end a mirror, and no copy becomes permanent.
func TestCopiesOfAnOverdueKey(t *testing.T) {
	t.Parallel()
	noExpiry := server.Options{Args: []string{"--ttl-grace", "1h"}}
	from, to := server.Start(t, noExpiry), server.Start(t, noExpiry)
	node := func(s *server.Server, key string) *client.Node {
		t.Helper()
		r, err := clitest.ClientOf(t, s).Get(t.Context(), key, client.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return r.Node
	}
	clitest.Run(t, from, "set --ttl 1 /a/key 1")
	mirror := clitest.Launch(t, "mirror", from.Endpoint+"/a", to.Endpoint+"/live")
	mirror.AwaitLog(t, "created")
	server.Until(t, "the key is overdue", func() bool { return node(from, "/a/key").TTL < 0 })
	for range 2 { // the first may follow an earlier look at the source
		last := node(to, "/live/key").ModifiedIndex
		server.Until(t, "a refresh of the copy", func() bool { return node(to, "/live/key").ModifiedIndex > last })
	}

	clitest.Run(t, from, "mirror --once "+from.Endpoint+"/a "+to.Endpoint+"/once")
	for _, key := range []string{"/live/key", "/once/key"} {
		if node(to, key).Expiration == nil {
			t.Errorf("%s is permanent", key)
		}
	}
	if flat := clitest.Run(t, from, "export --format flat /a"); !strings.Contains(strings.ReplaceAll(flat, " ", ""), `"ttl":1`) {
		t.Errorf("the export is %s", flat)
	}

	clitest.Run(t, to, "set --ttl 1 /live/other 1")
	server.Until(t, "a key of the destination is overdue", func() bool { return node(to, "/live/other").TTL <= 0 })
	clitest.Run(t, from, "set /a/other 1")
	server.Until(t, "it is permanent as at the source", func() bool { return node(to, "/live/other").Expiration == nil })
}
