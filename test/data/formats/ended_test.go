package formats

import (
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// recordEnded kills a server whose log has each kind of end of a share, beside keys that expire through
// either API. 1.15.0 ended those shares, and later releases refuse to. A replay has to do as the writer did.
func recordEnded(t *testing.T, binary, dir string) {
	must.Succeed(t, os.Mkdir(dir, 0o700))
	s := server.Start(t, server.Options{Binary: binary, Dir: filepath.Join(dir, plainDir)})
	c := content.Connect(t, s.Endpoint)
	seconds, _ := strconv.ParseInt(decades, 10, 64)
	for _, keep := range []string{"", "v2", "v3"} {
		shared := "/keep-" + keep
		server.Send(t, http.MethodPut, s.Endpoint+"/v2/shares"+shared, "")
		server.Put(t, s.Endpoint, shared+"/permanent", "1")
		server.Send(t, http.MethodPut, s.Endpoint+"/v2/keys"+shared+"/by-v2?value=2&ttl="+decades, "")
		lease, err := c.Grant(t.Context(), seconds)
		must.Succeed(t, err)
		must.Return(t)(c.Put(t.Context(), shared+"/by-v3", "3", clientv3.WithLease(lease.ID)))
		status, text, err := server.Fetch(http.DefaultClient, http.MethodDelete, s.Endpoint+"/v2/shares"+shared+"?keep="+keep, "")
		if err != nil || status >= http.StatusInternalServerError {
			t.Fatalf("the end of %s: %d %s %v", shared, status, text, err)
		}
	}
	last := server.Put(t, s.Endpoint, "/last", "after the ends").Index
	content.Settle(t, s.Endpoint)
	must.Run(t, binary, "backup", "--endpoints", s.Endpoint, filepath.Join(dir, backupFile))
	show(t, s, last).save(t, dir)
	s.Kill()
}

// replaysItsEnds opens the directory with its database, and the backup.
func replaysItsEnds(t *testing.T, dir string, _ shown) {
	need.Long(t)
	want := loadShown(t, dir)
	for _, s := range []*server.Server{
		server.Start(t, server.Options{Dir: filepath.Join(dir, plainDir)}),
		restore(t, filepath.Join(dir, backupFile), "--bump-index=0"),
	} {
		expectData(t, s, want, content.Read(t, s.Endpoint, 0))
	}
}
