package formats

import (
	"fmt"
	"net/http"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// recordQuiet stops a server whose snapshot alone knows when two directories last changed. Both changes
// have left the event history, and the second was a deletion, of which no key is left to tell.
func recordQuiet(t *testing.T, binary, dir string) {
	s := server.Start(t, server.Options{Binary: binary, Dir: dir, Args: []string{"--snapshot-count=1050"}})
	server.Put(t, s.Endpoint, "/changed/k", "1")
	server.Put(t, s.Endpoint, "/quiet/k", "1")
	server.Send(t, http.MethodDelete, s.Endpoint+"/v2/keys/changed/k", "")
	for range historyEvents + 100 {
		server.Put(t, s.Endpoint, "/busy", "1")
	}
	awaitSnapshot(t, dir)
	must.Succeed(t, s.Stop())
}

func knowsItsQuietKeys(t *testing.T, dir string, _ shown) {
	need.Long(t)
	s := server.Start(t, server.Options{Dir: dir})
	next := server.Do(t, s.Endpoint, http.MethodGet, "/v2/keys/quiet/k").Node.ModifiedIndex + 1
	watch := fmt.Sprint("?wait=true&recursive=true&waitTimeout=1&waitIndex=", next)
	server.AwaitAnswer(t, s.Endpoint+"/v2/keys/quiet"+watch, http.StatusOK, `"bookmark"`)
	server.AwaitAnswer(t, s.Endpoint+"/v2/keys/changed"+watch, http.StatusBadRequest, `"errorCode":401`)
}
