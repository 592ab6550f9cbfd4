//go:build long

package service

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// Packages are logged as --log-package-levels says, under etcd's names, until somebody sets one level for all.
func TestLogPackageLevels(t *testing.T) {
	const ofServer, ofEngine, last = "published {Name:", "is the leader", "everything that was acknowledged is on disk"
	for _, c := range []struct {
		levels       string
		said, unsaid []string
	}{
		{"", []string{ofServer, ofEngine}, nil},
		{"etcdserver=ERROR", []string{ofEngine}, []string{ofServer}},
		{"raft=ERROR", []string{ofServer}, []string{ofEngine}},
		{"*=ERROR,raft=INFO", []string{ofEngine}, []string{ofServer}},
	} {
		// Its port is given: it may not say which one it has.
		s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--log-package-levels", c.levels}})
		for _, text := range c.said {
			s.AwaitLog(t, text)
		}
		status, _, err := server.Fetch(http.DefaultClient, http.MethodPut, s.Endpoint+"/config/local/log", `{"Level":"INFO"}`)
		if err != nil || status != http.StatusNoContent {
			t.Errorf("%s: the level cannot be set: %d, %v", c.levels, status, err)
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
		if !strings.Contains(s.Log(), last) {
			t.Errorf("%s: with one level for all the server is still silent", c.levels)
		}
		for _, text := range c.unsaid {
			if strings.Contains(s.Log(), text) {
				t.Errorf("%s: the log has %q:\n%s", c.levels, text, s.Log())
			}
		}
	}
}
