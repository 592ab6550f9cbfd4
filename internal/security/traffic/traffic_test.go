package traffic

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

var ann = Identity{Address: "10.0.0.1", User: "ann", API: V2}

func TestRequestsAgeAndWatchesStay(t *testing.T) {
	table := NewTable()
	c := table.Client(ann)
	c.Requested()
	c.Transferred(100)
	c.Watching(2)
	for range samples - 1 {
		table.sample()
	}
	c.Requested()
	if got, want := table.Loads(), []Load{{ann, 2, 100, 2}}; !reflect.DeepEqual(got, want) {
		t.Errorf("within the window: %v, want %v", got, want)
	}
	table.sample()
	if got, want := table.Loads(), []Load{{ann, 1, 0, 2}}; !reflect.DeepEqual(got, want) {
		t.Errorf("after the window: %v, want %v", got, want)
	}
	c.Watching(-2)
	for range samples {
		table.sample()
	}
	if got := table.Loads(); len(got) > 0 {
		t.Errorf("an idle client is listed: %v", got)
	}
}

func TestACrowdDisplacesNeitherTheBusyNorTheWatching(t *testing.T) {
	table, watcher := NewTable(), Identity{Address: "10.0.0.2", API: V3}
	for range 10 {
		table.Client(ann).Requested()
	}
	table.Client(watcher).Watching(1)
	for i := range 3 * sets * ways {
		table.Client(Identity{Address: "10.0.0.3", User: fmt.Sprint(i, strings.Repeat("x", maxUser))}).Requested()
	}
	loads := table.Loads()
	if len(loads) > sets*ways || loads[0] != (Load{ann, 10, 0, 0}) || loads[1].Identity != watcher || len(loads[2].User) != maxUser {
		t.Errorf("%d clients, beginning with %v", len(loads), loads[:3])
	}
}

func TestAKnownClientCostsNoAllocation(t *testing.T) {
	table := NewTable()
	if n := testing.AllocsPerRun(100, func() { table.Client(ann).Requested() }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
