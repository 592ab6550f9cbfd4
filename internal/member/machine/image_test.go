package machine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pando/raft"
	"pando/store"
)

const valueBytes = 1000

// put adds n writes of different values.
func (l *testLog) put(n int, key func(i int) string) {
	for i := range n {
		l.v2(store.Command{Method: store.MethodPut, Path: "/1" + key(i), Val: fmt.Sprintf("%0*d", valueBytes, len(*l))})
	}
}

func oneKey(int) string     { return "/k" }
func manyKeys(i int) string { return fmt.Sprint("/dir/", i) }

func TestTrimmedImageAndTheLogGiveTheWholeHistory(t *testing.T) {
	for _, later := range []int{0, 400, 1000} {
		log := newLog(store.LevelEtcd, "2.3.0")
		log.put(1100, oneKey)
		r := boot(t, log, disk{})
		r.mustCatchUp()
		image, index := r.Image(), r.applied
		whole := image.(raft.History).Trim()

		log.put(later, oneKey)
		r.mustCatchUp()
		if left, want := image.(raft.History).Trim(), whole/1000*int64(1000-later); left != want {
			t.Errorf("after %d writes, %d of %d bytes are left, want %d", later, left, whole, want)
		}
		if live := image.(raft.History).Live(); live != whole {
			t.Errorf("after %d writes, the live history has %d bytes, want %d", later, live, whole)
		}
		trimmed := bytesOf(t, image)
		if events := bytes.Count(trimmed, []byte(`"action"`)); events != 1000-later {
			t.Errorf("after %d writes, the snapshot has %d events", later, events)
		}

		restarted := boot(t, log, disk{snapshot: trimmed, index: index})
		_, err := restarted.catchUp(true)
		must(t, err)
		if !bytes.Equal(bytesOf(t, restarted.Image()), bytesOf(t, r.Image())) {
			t.Errorf("after %d writes, a restart changes the state or its history", later)
		}
	}
}

func TestImagePinsOnlyWhatItsTreeHad(t *testing.T) {
	log := newLog(store.LevelEtcd, "2.3.0")
	log.put(100, manyKeys)
	r := boot(t, log, disk{})
	r.mustCatchUp()
	history := r.Image().(raft.History)
	expect := func(when string, least, most int64) {
		t.Helper()
		r.mustCatchUp()
		if pinned := history.Pinned(); pinned < least*valueBytes || pinned > most*valueBytes {
			t.Errorf("%s, the image pins %d bytes, want those of %d to %d values", when, pinned, least, most)
		}
	}
	expect("at first", 0, 0)
	log.v2(store.Command{Method: store.MethodDelete, Path: "/1/dir", Recursive: true})
	expect("after the deletion of its keys", 100, 120)
	log.put(500, oneKey)
	expect("after many writes of a later key", 100, 120)
}

func TestValueIsCopiedOnlyByTheTree(t *testing.T) {
	value := strings.Repeat("v", valueBytes)
	log := newLog(store.LevelEtcd, "2.3.0")
	log.v2(store.Command{Method: store.MethodPut, Path: "/1/put", Val: value})
	log.v2(store.Command{Method: store.MethodPut, Path: "/1/ttl", Val: value, Expiration: 1 << 62})
	log.v2(store.Command{Method: store.MethodPost, Path: "/1/post", Val: value})
	r := boot(t, log, disk{})
	r.mustCatchUp()
	before := bytesOf(t, r.Image())
	for _, entry := range (*log)[len(*log)-3:] {
		e, err := Decode(entry.GetData())
		must(t, err)
		e.detach()
		clear(entry.GetData())
		if e.Command.Val == value {
			t.Errorf("the value of %s was copied for the command", e.Command.Path)
		}
	}
	if !bytes.Equal(bytesOf(t, r.Image()), before) {
		t.Error("the tree or an event uses the memory of a log entry")
	}
}
