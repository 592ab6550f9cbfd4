package recovery

import (
	"os/exec"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The bucket has to follow a survivor's jump, and brings the CA to a new disk.
func TestBucket(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		url, key := "file://"+t.TempDir()+"?every=1s", "--backup-key="+bucket.NewKey(t)
		all := startCluster(t, secure, 2, func(m *machine) { m.Options.Args = []string{"--backup-url=" + url, key} })
		a, b := all[0], all[1]
		awaitUpload := func() {
			written := time.Now().Format(time.RFC3339Nano)
			server.Eventually(t, "an upload", func() error {
				return exec.Command(server.Build(t), "inspect", url, key, "--at", written).Run()
			})
		}
		program := a.client()
		awaitUpload()
		kill(all...)
		b.offline("recover")
		b.start()
		last := b.write("second")
		awaitUpload()
		b.Kill()
		a.loseDisk()
		a.offline("recover", url, key)
		a.start()
		a.writeAbove(last, "third")
		b.rejoin(a)
		b.has("first", "second", "third")
		must.Return(t)(server.FetchOK(program, "GET", b.Endpoint+"/v2/keys/third", ""))
	})
}

// The disaster strikes before a move from etcd, or in the middle of it.
func TestDirectoryOfEtcd(t *testing.T) {
	t.Parallel()
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	for name, moved := range map[string]bool{"before": false, "during": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := startCluster(t, false, 3, func(m *machine) { m.Options.Binary, m.Options.Args = "etcd", []string{"--enable-v2"} })
			a, b := all[0], all[1]
			a.Options.Binary, b.Options.Binary = "", ""
			if moved {
				must.Succeed(t, a.Stop())
				a.start()
				must.Succeed(t, a.Stop())
				a.offline("recover")
				a.isRefused("the cluster has a quorum")
				a.start()
			}
			last := a.write("last")
			kill(all...)
			a.offline("recover")
			a.start()
			a.writeAbove(last, "new")
			b.rejoin(a)
			b.has("first", "last", "new")
			b.online("share", "/both") // which a move would refuse
		})
	}
}
