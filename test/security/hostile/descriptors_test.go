//go:build long

package hostile

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// descriptors is the limit of open files of the members, reserved what they keep for themselves.
const descriptors, reserved = 400, 250

// exhaust takes every connection that a client port gives away, and holds on to them in silence.
func exhaust(t *testing.T, endpoint string) {
	t.Helper()
	for range descriptors - reserved + 30 { // more are told that there are too many
		server.Dial(t, endpoint)
	}
	server.Until(t, "a client is told that there are too many", func() bool {
		c := server.Dial(t, endpoint)
		defer c.Close()
		_, _ = io.WriteString(c, "GET /version"+host+"\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		return err == nil && resp.StatusCode == http.StatusServiceUnavailable
	})
}

// files is how many of a member's files of that kind there are, and the name of the last.
func files(t *testing.T, dir, pattern string) (n int, last string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "member", pattern))
	must.Succeed(t, err)
	if len(names) > 0 {
		last = names[len(names)-1]
	}
	return len(names), last
}

// TestClientsCannotTakeTheDescriptorsOfOthers: with all connections of all client ports taken, the log gets new files,
// snapshots are written, and a member comes back and catches up over new connections.
func TestClientsCannotTakeTheDescriptorsOfOthers(t *testing.T) {
	const writes, size = 300, 64 << 10 // 19 MB: some files of the log
	members := cluster.Start(t, cluster.Options{
		Size: 3, Direct: true, Args: []string{"--snapshot-count", "100"},
		Binary: cluster.Binary{Path: server.WithDescriptors(t, descriptors)},
	}).Members()
	writer := (&rig{members[0].Process(), t}).dial()
	writer.put("first", 1)
	for _, m := range members {
		exhaust(t, m.Endpoint)
	}
	members[2].Kill()
	_, before := files(t, members[0].Dir, "wal/*.wal")
	for i := range writes {
		writer.put(fmt.Sprintf("k%d", i%10), size)
	}
	if _, after := files(t, members[0].Dir, "wal/*.wal"); after == before {
		t.Error("the log has no new file")
	}
	server.Until(t, "a snapshot is written", func() bool {
		n, _ := files(t, members[0].Dir, "snap/*.snap")
		return n > 0
	})
	members[2].Launch()
	server.AwaitAnswer(t, members[2].Endpoint+"/v2/keys/k9", 200, `"value":"v`)
	for _, m := range members {
		if strings.Contains(m.Log(), "too many open files") {
			t.Error("a member ran out of descriptors")
		}
	}
}
