package store_test

import (
	"bytes"
	"strings"
	"testing"

	"pando/store"
)

// TestOpensV3: the mark is in the View, in snapshots and in what is restored from them, and nowhere before it was applied.
func TestOpensV3(t *testing.T) {
	s := store.New(store.Options{})
	opening := store.Command{ID: 1, Method: store.MethodPut, Path: "/0/version", Val: "3.4.0", OpensV3: true}
	data := opening.Marshal()
	if store.Light(data) {
		t.Error("an entry that makes a database is taken for a light one")
	}
	for _, opened := range []bool{false, true} {
		if opened {
			c, err := store.Unmarshal(data)
			if err != nil || !c.OpensV3 {
				t.Fatalf("%+v, %v", c, err)
			}
			if r := s.Apply(9, 1, c); r.Err != nil {
				t.Fatal(r.Err)
			}
			s.Publish(9, 1)
		}
		var image bytes.Buffer
		if _, err := s.Image().WriteTo(&image); err != nil {
			t.Fatal(err)
		}
		if marked := strings.Contains(image.String(), `"CurrentVersion":3`); marked != opened || s.View().V3 != opened {
			t.Errorf("opened %v: the snapshot says %v, the View %v", opened, marked, s.View().V3)
		}
		again := store.New(store.Options{})
		if err := again.Restore(bytes.NewReader(image.Bytes())); err != nil || again.View().V3 != opened {
			t.Errorf("opened %v, restored %v, %v", opened, again.View().V3, err)
		}
	}
}
