//go:build long

package browser

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func share(t *testing.T, s *server.Server, dir string) {
	t.Helper()
	if a := server.Do(t, s.Endpoint, "PUT", "/v2/shares"+dir); !a.OK() {
		t.Fatal(a)
	}
}

func TestOverview(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--quota-backend-bytes=4194304")
	put(t, c, "/sérvice/leader", "value", "node1")
	put(t, c, "/sérvices/a", "value", "1")
	share(t, s, "/sérvice")
	ask3(t, s.Endpoint, "lease/grant", map[string]any{"TTL": 3600, "ID": 7})
	put3(t, s.Endpoint, 7, "/sérvices/b", "1", "/sérvices/c", "1")
	walk(t, "overview.js", s.Endpoint)
}

func TestStrangersLearnNoNames(t *testing.T) {
	t.Parallel()
	for api, home := range map[string]string{"v2": "#", "v3": "#v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s, c := start(t)
			put(t, c, "/payroll/a", "value", "1")
			share(t, s, "/payroll")
			if api == "v3" {
				enablePasswords3(t, s.Endpoint)
			} else {
				askAuth(t, s.Endpoint, "PUT", "/users/root", `{"user":"root","password":"r"}`)
				askAuth(t, s.Endpoint, "PUT", "/enable", "")
				askAuth(t, s.Endpoint, "DELETE", "/roles/guest", "")
			}
			walk(t, "strangers.js", s.Endpoint, home)
		})
	}
}

func TestQuarantinedMember(t *testing.T) {
	need.Full(t)
	t.Parallel()
	all := cluster.Start(t, cluster.Options{Size: 3}).Members()
	healthy, damaged := all[0], all[2]
	damaged.MustPut("/k", "1")
	put3(t, damaged.Endpoint, 0, "k", "the right value")
	damaged.Stop()
	file := filepath.Join(damaged.Dir, "member", "snap", "db")
	data, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.ReplaceAll(data, []byte("the right"), []byte("the wrong")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	damaged.Launch()
	damaged.AwaitLog("CORRUPT")
	walk(t, "quarantine.js", damaged.Endpoint, damaged.Name, "own")
	walk(t, "quarantine.js", healthy.Endpoint, damaged.Name, "other")
}

func TestSites(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3})
	all := c.Members()
	all[0].Launch("--site", "fra")
	all[1].Launch("--site", "fra")
	all[2].Launch("--site", "oslo", "--avoid-leadership")
	c.AwaitReady(all...)
	walk(t, "sites.js", all[0].Endpoint, all[2].Name)
}
