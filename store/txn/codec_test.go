package txn

import (
	"errors"
	"reflect"
	"testing"

	"pando/store"
)

var sample = Ops{
	{Command: store.Command{Method: "GET", Path: "/1/d"}, PrevTag: "t"},
	{Command: store.Command{Method: "PUT", Path: "/1/k", Val: "\xff", PrevExist: new(false), Expiration: 2e18}},
}

func TestEntryIsNoCommand(t *testing.T) {
	entry := sample.Marshal(7)
	if _, err := store.Unmarshal(entry); !errors.Is(err, store.ErrUnknownField) || store.Light(entry) {
		t.Error("a reader of single commands would go on:", err)
	}
	if id, ops, err := Unmarshal(entry); !Is(entry) || id != 7 || err != nil || !reflect.DeepEqual(ops, sample) {
		t.Error(id, ops, err)
	}
	if _, _, err := Unmarshal(Ops{{Command: store.Command{Method: "SYNC", Path: "/1"}}}.Marshal(1)); err == nil {
		t.Error("an unknown operation is accepted")
	}
}

func FuzzUnmarshal(f *testing.F) {
	f.Add(sample.Marshal(7))
	f.Add(append(sample.Marshal(7), sample.Marshal(8)...))
	f.Fuzz(func(t *testing.T, entry []byte) {
		id, ops, err := Unmarshal(entry)
		if err != nil {
			return
		}
		if _, again, err := Unmarshal(ops.Marshal(id)); err != nil || !reflect.DeepEqual(again, ops) {
			t.Fatal(ops, again, err)
		}
		ops.Apply(store.New(store.Options{HistorySize: 1}))
	})
}
