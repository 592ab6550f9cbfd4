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
	c.Describe("GET", "/k")
	c.Transferred(100)
	a, b := new("/1/a"), new("/1/b")
	c.BeginWatch(a)
	c.BeginWatch(b)
	for range samples - 1 {
		table.sample()
	}
	c.Requested()
	if got, want := table.Loads(), []Load{{ann, 2, 100, 2, Examples{"GET", "/k", "/a"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("within the window: %v, want %v", got, want)
	}
	table.sample()
	if got, want := table.Loads(), []Load{{ann, 1, 0, 2, Examples{"GET", "/k", "/a"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("after the window: %v, want %v", got, want)
	}
	c.EndWatch(a)
	for range samples {
		table.sample()
	}
	if got, want := table.Loads(), []Load{{ann, 0, 0, 1, Examples{Watched: "/b"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("with only a watch: %v, want %v", got, want)
	}
	c.EndWatch(b)
	if got := table.Loads(); len(got) > 0 {
		t.Errorf("an idle client is listed: %v", got)
	}
}

func TestAWatchThatBeginsBesideManyOthersIsNamed(t *testing.T) {
	table := NewTable()
	c, brief := table.Client(ann), new("/1/brief")
	for range namedWatches {
		c.BeginWatch(brief)
	}
	c.BeginWatch(new("/1/mistyped"))
	for range namedWatches {
		c.EndWatch(brief)
	}
	if got := table.Loads()[0]; got.Watches != 1 || got.Watched != "/mistyped" {
		t.Errorf("%+v", got)
	}
}

func TestACrowdDisplacesNeitherTheBusyNorTheWatching(t *testing.T) {
	table, watcher := NewTable(), Identity{Address: "10.0.0.2", API: V3}
	for range 10 {
		table.Client(ann).Requested()
	}
	table.Client(watcher).BeginWatch(new("k"))
	for i := range 3 * sets * ways {
		table.Client(Identity{Address: "10.0.0.3", User: fmt.Sprint(i, strings.Repeat("x", maxUser))}).Requested()
	}
	loads := table.Loads()
	if len(loads) > sets*ways || loads[0] != (Load{Identity: ann, Requests: 10}) || loads[1].Identity != watcher || len(loads[2].User) != maxUser {
		t.Errorf("%d clients, beginning with %v", len(loads), loads[:3])
	}
}

func TestAKnownClientCostsNoAllocation(t *testing.T) {
	table := NewTable()
	key := new("/1/k")
	n := testing.AllocsPerRun(100, func() {
		c := table.Client(ann)
		if c.Requested() {
			c.Describe("GET", "/k")
		}
		c.BeginWatch(key)
		c.EndWatch(key)
	})
	if n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestTheExampleOfABurstIsSeldomItsFirstRequest(t *testing.T) {
	const bursts, length = 100, 1000
	table := NewTable()
	var first, described int
	for range bursts {
		for i := range length {
			if table.Client(ann).Requested() {
				described++
				first += 1 - min(i, 1)
			}
		}
		table.sample()
	}
	if described != bursts || first > bursts/4 {
		t.Errorf("%d requests of %d bursts were described, %d of them at the start", described, bursts, first)
	}
}

func TestASumHasTheExamplesOfItsBusiestPart(t *testing.T) {
	got := Sum([]Load{{ann, 1, 0, 1, Examples{"PUT", "/rare", "/w"}}, {ann, 9, 0, 0, Examples{"GET", "/often", ""}}, {Identity: ann, Requests: 20}})
	if want := []Load{{ann, 30, 0, 1, Examples{"GET", "/often", "/w"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
