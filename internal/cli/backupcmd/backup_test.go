package backupcmd_test

import (
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestBackupSaysWhyItsDownloadFailed(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	sending := func(respond func(http.ResponseWriter)) string {
		return clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path != "/v2/snapshot" {
				return false
			}
			respond(w)
			return true
		})
	}
	whole := server.Get(t, s.Endpoint+"/v2/snapshot")
	cut := sending(func(w http.ResponseWriter) {
		w.Header().Set("Content-Length", strconv.Itoa(len(whole)))
		io.WriteString(w, whole[:100])
	})
	for _, to := range []string{"-", filepath.Join(t.TempDir(), "b.snap")} {
		clitest.Says(t, 1, clitest.At(cut, "backup "+to), "the connection was lost after 100 of")
	}
	busy := sending(func(w http.ResponseWriter) {
		http.Error(w, `{"message":"etcdserver: too many requests"}`, http.StatusServiceUnavailable)
	})
	clitest.Says(t, 2, clitest.At(busy, "backup -"), "Try again later")
}
