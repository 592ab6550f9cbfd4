package formats

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const (
	historyEvents = 1000
	// lateWrites makes a snapshot due, and then replaces the whole history, which ends the snapshot's wait.
	lateWrites = 2*historyEvents + 50
	// lightSnapshot is far less than a snapshot with all its events would have.
	lightSnapshot = 3 << 20
)

// lateFlags make the history heavy, whatever memory the machine has.
var lateFlags = []string{"--snapshot-count=1000", "--memory-limit=2048"}

func largeValue(number int) string { return fmt.Sprintf("%012288d", number) }

// recordLate kills a server whose snapshot was written late, and so lacks most events of the history.
func recordLate(t *testing.T, binary, dir string) {
	s := server.Start(t, server.Options{Binary: binary, Dir: dir, Args: lateFlags})
	for number := range lateWrites {
		server.Put(t, s.Endpoint, "/large", largeValue(number))
	}
	info, err := os.Stat(awaitSnapshot(t, dir))
	must.Succeed(t, err)
	if info.Size() > lightSnapshot {
		t.Fatalf("the snapshot has %d bytes, so it was not written late", info.Size())
	}
	s.Kill()
}

func awaitSnapshot(t *testing.T, dir string) string {
	var files []string
	server.Until(t, "a snapshot", func() bool {
		files, _ = filepath.Glob(filepath.Join(dir, "member/snap/*.snap"))
		return len(files) > 0
	})
	return files[0]
}

// rebuildsItsHistory leaves out the oldest events, which the start's own events may have replaced.
func rebuildsItsHistory(t *testing.T, dir string, _ shown) {
	need.Long(t)
	s := server.Start(t, server.Options{Dir: dir, Args: lateFlags})
	last := server.Do(t, s.Endpoint, http.MethodGet, "/v2/keys/large").Node.ModifiedIndex
	for back := range historyEvents - 10 {
		watch := fmt.Sprint("/v2/keys/large?wait=true&waitIndex=", last-uint64(back))
		event := server.Do(t, s.Endpoint, http.MethodGet, watch)
		if !event.OK() || event.Node.Value != largeValue(lateWrites-1-back) {
			t.Fatalf("%s gets %.200v", watch, event)
		}
	}
}
