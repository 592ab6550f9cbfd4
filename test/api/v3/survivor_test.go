package v3

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestSurvivor: without a quorum a member passes its liveness probes and sends a snapshot.
func TestSurvivor(t *testing.T) {
	t.Parallel()
	c, _ := twoOfThree(t)
	survivor := c.Members()[0]
	client := content.Connect(t, survivor.Endpoint)
	if _, err := client.Put(server.Context(t), "last", "the last value"); err != nil {
		t.Fatal(err)
	}
	c.Members()[1].Kill()
	snapshot, err := client.SnapshotWithVersion(server.Context(t))
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Snapshot.Close()
	if file, err := io.ReadAll(snapshot.Snapshot); err != nil || !bytes.Contains(file, []byte("the last value")) {
		t.Errorf("%d bytes without the last write, %v", len(file), err)
	}
	server.Until(t, "the loss of the leader", func() bool { return !survivor.Healthy() })
	expectPage(t, survivor, "/health?exclude=NOSPACE&serializable=true", http.StatusOK, `"true"`)
	expectPage(t, survivor, "/livez", http.StatusOK, "ok")
	expectPage(t, survivor, "/readyz", http.StatusServiceUnavailable, "[-]linearizable_read")
}
