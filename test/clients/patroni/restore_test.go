//go:build long

package patroni

import (
	"fmt"
	"os"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestRestore loses Pando's disk under one Patroni for each API. Both continue with their certificates.
func TestRestore(t *testing.T) {
	need.Full(t)
	t.Parallel()
	url, key := "file://"+t.TempDir()+"?every=1s", "--backup-key="+bucket.NewKey(t)
	pando := managed.Start(t, 1, "--backup-url="+url, key)[0]
	var members []*member
	for _, api := range []string{"etcd", "etcd3"} {
		m := newMembers(t, api, pando.Options.Client, 1)[0]
		pando.Pando(t, "cert", "patroni", "--allow", "/service", "--out", m.Dir)
		must.Run(t, "chown", "-R", "postgres", m.Dir)
		m.Certified = true
		m.configure()
		m.start()
		members = append(members, m)
	}
	leadAndWrite := func(ttl time.Duration) {
		for _, m := range members {
			server.Await(t, "Patroni with "+m.API+" to lead and write", patience, func() error {
				if s, err := m.status(); !s.leads() {
					return fmt.Errorf("it says %v, %v", s, err)
				}
				return m.setTTL(ttl)
			})
		}
	}
	leadAndWrite(longTTL + time.Second)
	written := time.Now().Format(time.RFC3339Nano)
	server.Until(t, "an upload", func() bool {
		_, status := server.TryPando(t, "inspect", url, key, "--at", written)
		return status == 0
	})
	pando.Kill()
	must.Succeed(t, os.RemoveAll(pando.Dir))
	pando.Options.Args = append(pando.Options.Args, "--restore=latest")
	pando.Restart(t)
	pando.Await(t)
	leadAndWrite(longTTL + 2*time.Second)
	leadAndWrite(longTTL) // this needs the new version of the key, so their watches work
}
