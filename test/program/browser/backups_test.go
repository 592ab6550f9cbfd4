//go:build long

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestBackupsOnTheOverview(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, _ := start(t, "--backup-dir", t.TempDir())
	walk(t, "backups.js", s.Endpoint, `\d.* ago on default`)
	s, _ = start(t, "--backup-dir", "/dev/null/backups")
	walk(t, "backups.js", s.Endpoint, "none yet on default", "The backups of default fail")
}

func TestOpenKeyAfterARestore(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		address := server.FreeAddr(t)
		s := server.Start(t, server.Options{Client: address})
		server.Put(t, s.Endpoint, "/a", "good")
		server.Send(t, "POST", s.Endpoint+"/v3/kv/put", `{"key":"L2E=","value":"Z29vZA=="}`) // the same key and value
		file, bump := filepath.Join(t.TempDir(), "backup"), 0
		server.Pando(t, "backup", file, "--endpoints", s.Endpoint)
		restore := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			s.Kill()
			dir := filepath.Join(t.TempDir(), "data")
			bump += 1000
			server.Pando(t, "restore", file, "--data-dir", dir, "--bump-index", fmt.Sprint(bump))
			s = server.Start(t, server.Options{Dir: dir, Client: address})
		}))
		defer restore.Close()
		walk(t, "restored.js", s.Endpoint, api, restore.URL)
	})
}
