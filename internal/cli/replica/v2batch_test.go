package replica

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// value is the state of a key. The zero value stands for a missing key.
type value struct {
	text    string
	expires bool
}

var (
	keys   = []string{"/a", "/b"}
	values = []value{{}, {"1", false}, {"2", false}, {"1", true}}
)

// change gives a key a value.
type change struct {
	key string
	value
}

func (c change) write() keyspace.Write {
	w := keyspace.Write{Node: &client.Node{Key: c.key, Value: c.text}, Remove: c.value == value{}}
	if c.expires {
		w.TTL = 10
	}
	return w
}

// TestBatchMakesEachChangeOnceAndInOrder tries every batch of up to four events, from every first state.
func TestBatchMakesEachChangeOnceAndInOrder(t *testing.T) {
	var try func(first map[string]value, events []change)
	try = func(first map[string]value, events []change) {
		want := effective(first, events)
		if got := repeated(t, first, events); !slices.Equal(got, want) {
			t.Fatalf("from %v, the events %v make the changes %v, want %v", first, events, got, want)
		}
		if len(events) == 4 {
			return
		}
		for _, key := range keys {
			for _, v := range values {
				try(first, append(events, change{key, v}))
			}
		}
	}
	for _, a := range values {
		for _, b := range values {
			try(map[string]value{keys[0]: a, keys[1]: b}, nil)
		}
	}
}

// effective returns the events that change something.
func effective(first map[string]value, events []change) (changes []change) {
	state := maps.Clone(first)
	for _, e := range events {
		if state[e.key] != e.value {
			state[e.key] = e.value
			changes = append(changes, e)
		}
	}
	return changes
}

// repeated returns the changes that a mirror's transaction makes at the destination.
func repeated(t *testing.T, first map[string]value, events []change) (changes []change) {
	there := map[string]*client.Node{}
	for key, v := range first {
		if w := (change{key, v}).write(); !w.Remove {
			there[key] = w.Node
		}
	}
	var batch []keyspace.Write
	for _, e := range events {
		batch = append(batch, e.write())
	}
	state := maps.Clone(first)
	for _, op := range opsFor(batch, there) {
		if op.Refresh {
			if !state[op.Key].expires {
				t.Fatalf("from %v, the events %v refresh a key without a TTL", first, events)
			}
			continue
		}
		state[op.Key] = value{}
		if op.Method == http.MethodPut {
			state[op.Key] = value{op.Value, op.TTL > 0}
		}
		changes = append(changes, change{op.Key, state[op.Key]})
	}
	return changes
}
