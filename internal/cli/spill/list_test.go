package spill

import (
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"

	"pando/client"
)

func TestSortsWithAndWithoutFiles(t *testing.T) {
	const items = 10_000
	item := func(i int) Item {
		it := Item{Node: &client.Node{Key: "/\xff", Value: fmt.Sprintf("%300d", i), TTL: -1, CreatedIndex: 2}, Number: i}
		if it.Flag = i%2 == 0; it.Flag {
			it.Other = &client.Node{Dir: true, ModifiedIndex: 3, Lease: 4, Expiration: new(time.Unix(1e9, 5).UTC())}
		}
		return it
	}
	dir := t.TempDir()
	for _, temporary := range []string{dir, dir + "/missing"} {
		t.Setenv("TMPDIR", temporary)
		var l List
		for i := range items {
			l.Add(Rank(i*7919%items-items/2), item(i*7919%items))
		}
		next := 0
		for it, err := range l.Sorted() {
			if err != nil || !reflect.DeepEqual(it, item(next)) {
				t.Fatalf("item %d is %+v, %v", next, it, err)
			}
			next++
		}
		if left, _ := os.ReadDir(dir); next != items || len(left) > 0 || (l.buffer.written > 0) != (temporary == dir) {
			t.Errorf("%s: %d items, %d bytes on disk, the files %v", temporary, next, l.buffer.written, left)
		}
	}
}
