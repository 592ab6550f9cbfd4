package keyspace_test

import (
	"maps"
	"testing"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// An overdue directory ends the keys in it, and an overdue key does not get its directory's time.
func TestFlattenOverdue(t *testing.T) {
	end := new(time.Now())
	got := map[string]int64{}
	for n, err := range keyspace.Flatten(keyspace.Each([]*client.Node{
		{Key: "/due", Dir: true, TTL: -2, Expiration: end},
		{Key: "/due/key"},
		{Key: "/later", Dir: true, TTL: 60, Expiration: end},
		{Key: "/later/due", Expiration: end},
		{Key: "/later/key"},
		{Key: "/permanent"},
	})) {
		if err != nil {
			t.Fatal(err)
		}
		got[n.Key] = keyspace.TTLOfCopy(n)
	}
	want := map[string]int64{"/due/key": 1, "/later/due": 1, "/later/key": 60, "/permanent": 0}
	if !maps.Equal(got, want) {
		t.Errorf("the TTLs are %v, want %v", got, want)
	}
}
