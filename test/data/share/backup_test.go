//go:build long

package share

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestBackupDuringSteps: backups that are taken while a large share is copied lead to the complete
// share, whether they come from the server or from its directory.
func TestBackupDuringSteps(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Size: 2, Binary: cluster.Chosen(t)})
	leader := c.AwaitLeader()
	fill(t, content.Connect(t, leader.Endpoint), many)
	web := http.Client{Timeout: server.Patience}
	copied, err := web.Get(leader.Endpoint + keys.Path("/s/0/0", "wait", "true"))
	must.Succeed(t, err)
	defer copied.Body.Close()
	var asking sync.WaitGroup
	t.Cleanup(asking.Wait)
	v2 := v2Client(t, leader.Endpoint)
	asking.Go(func() { _ = v2.Share(t.Context(), "/s", "") }) // it gets no answer
	_, err = io.ReadAll(copied.Body)
	must.Succeed(t, err)
	snapshot, err := web.Get(leader.Endpoint + "/v2/snapshot") // its state is taken before it answers
	must.Succeed(t, err)
	defer snapshot.Body.Close()
	c.Without(leader)[0].Kill() // the steps stand still
	dirs := server.Do(t, leader.Endpoint, http.MethodGet, keys.Path("/s")).Node.Nodes
	t.Logf("%d of %d directories were copied", len(dirs), many/100)
	data, err := io.ReadAll(snapshot.Body)
	must.Succeed(t, err)
	file := filepath.Join(t.TempDir(), "backup.snap")
	must.Succeed(t, os.WriteFile(file, data, 0o600))

	restored := cluster.New(t, cluster.Options{Size: 2, Binary: cluster.Chosen(t)})
	restored.Restore(file)
	writeBoth(t, restored.AwaitLeader().Endpoint, "restored")
	awaitEqual(t, restored, many+4)

	forced := cluster.New(t, cluster.Options{Size: 1, Binary: cluster.Chosen(t)})
	m := forced.Members()[0]
	server.Pando(t, "backup", "--data-dir", leader.Dir, "--backup-dir", m.Dir)
	m.Start("--force-new-cluster")
	awaitEqual(t, forced, many)
}
