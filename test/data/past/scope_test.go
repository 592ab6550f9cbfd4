//go:build long

package past

import (
	"fmt"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/server"
)

// Comparisons of values elsewhere decide the index, whether those came from a snapshot or the log.
func TestAReplayOfOneKeyFollowsAllComparisons(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count=7"}})
	u := connect(t, s.Endpoint)
	value := func(i int) string { return fmt.Sprint("longer than a digest \xff", i) }
	keys := []string{"/a/k", "/a/\xff/k", "/a/\ufffd/k"}
	for _, key := range append(keys, "/other") {
		u.set(key, value(0))
	}
	var indexes []uint64
	for i := range 20 {
		server.Do(t, s.Endpoint, "PUT", "/v2/keys/other", "prevValue", value(i), "value", value(i+1))
		server.Do(t, s.Endpoint, "PUT", "/v2/keys/other", "prevValue", value(i), "value", "refused")
		server.Do(t, s.Endpoint, "PUT", "/v2/keys/other", "refresh", "true", "ttl", "1000")
		indexes = append(indexes, u.set("/mark", ""))
	}
	if got := indexes[19] - indexes[0]; got != 19*3 {
		t.Fatalf("%d writes have succeeded", got)
	}
	for _, index := range indexes {
		for _, key := range keys {
			then, _, err := u.v2.GetAt(u.ctx, strings.TrimSuffix(key, "/k"), client.AtIndex(index), client.GetOptions{})
			if u.ok(nil, err); then.Index != index || then.Node.Nodes[0].Value != value(0) {
				t.Fatalf("%q at index %d (answered with %d):\n%s", key, index, then.Index, text(then.Node))
			}
		}
	}
}

func TestAStoreThatFillsTheMemoryCanUndo(t *testing.T) {
	t.Parallel()
	const limit = 200 << 20
	o := server.Options{Env: []string{"PANDO_QUOTA_V2_BYTES=-1"}, Args: []string{"--memory-limit=200", "--snapshot-count=2000"}}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	for i := range 6000 {
		u.set(fmt.Sprint("/large/", i), strings.Repeat("v", 16_000))
	}
	u.ok(nil, s.Stop()) // then the log is not in memory
	o.Dir = s.Dir
	s = server.Start(t, o)
	u = connect(t, s.Endpoint)
	u.set("/small/k", "the value of before")
	index := u.removeAll("/small")
	before := max(s.Memory("VmHWM"), limit)
	u.pando(0, "1 created", "undo", "/small/k", "--before", index, "--yes")
	u.pando(0, "/large", "ls", "/", "--at", index)
	if _, _, err := u.v2.GetAt(u.ctx, "/large", client.AtIndex(index), everything); !strings.Contains(fmt.Sprint(err), "memory") {
		t.Errorf("a second copy of all keys: %v", err)
	}
	if peak := s.Memory("VmHWM"); peak > before+limit/5 { // the program's own pages count, too
		t.Errorf("the process has grown from %d to %d MiB", before>>20, peak>>20)
	}
	u.set("/large/last", "")
	u.removeAll("/large")
	server.Eventually(t, "the deleted keys fit", func() error { // a snapshot may still hold them
		_, _, err := u.v2.GetAt(u.ctx, "/large", client.AtIndex(index), client.GetOptions{Recursive: true, NamesOnly: true})
		return err
	})
}
