//go:build long

package past

import (
	"path/filepath"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/server"
)

// A share copies the keys of each API into the other, where they look as if they had been created.
func TestAnUndoToBeforeAShareKeepsTheKeysOfTheOtherAPI(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	backup := filepath.Join(t.TempDir(), "backup")
	for _, flags := range [][]string{{"--v3=false", "--v3"}, {"--v3", "--v3=false"}} {
		api, other := flags[0], flags[1]
		dir := "/s" + api
		u.pando(0, "", "set", api, dir+"/own", "1")
		u.pando(0, "", "set", other, "/t"+api+"/deep/other", "1")
		u.pando(0, "", "backup", backup+api)
		then := time.Now().Format(time.RFC3339Nano)
		u.pando(0, "", "share", dir)
		u.pando(0, "", "share", "/t"+api)
		for _, moment := range [][]any{{"--to", then}, {"--from", backup + api}} {
			u.pando(0, "", "rm", api, dir+"/own")
			u.pando(0, "1 created, 0 changed, 0 removed", append([]any{"undo", api, "/", "--yes"}, moment...)...)
			u.pando(0, "1\n", "get", other, "/t"+api+"/deep/other")
		}
	}
}

func TestALockOfAShareThatHasEndedDoesNotComeBack(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	u.pando(0, "", "share", "/s")
	u.ok(u.v2.Set(u.ctx, "/s/lock", "1", client.SetOptions{TTL: time.Hour}))
	put, err := u.v3.Put(u.ctx, "/s/plain", "1")
	u.ok(nil, err)
	u.removeAll("/s")
	u.pando(0, "", "share", "--end", "/s")
	u.pando(0, "1 created", "undo", "--v3", "/s", "--yes", "--before", put.Header.Revision+1)
	u.pando(4, "Key not found", "get", "--v3", "/s/lock")
}

func TestAnUndoToBeforeAShareWhileV2IsOff(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	u := connect(t, s.Endpoint)
	u.pando(0, "", "set", "/s/old", "1")
	u.pando(0, "", "set", "--v3", "/other/kept", "1") // revision 2
	u.pando(0, "", "share", "/s")
	u.pando(0, "", "set", "--v3", "/other/new", "1")
	s.Kill()
	u = connect(t, server.Start(t, server.Options{Dir: s.Dir, Args: []string{"--enable-v2=false"}}).Endpoint)
	u.pando(0, "0 created, 0 changed, 1 removed", "undo", "--v3", "/", "--before", 3, "--yes")
	u.pando(0, "1\n", "get", "--v3", "/s/old")
}
