//go:build long

package lives

import (
	"fmt"
	"maps"
	"slices"

	"pando/test/harness/cluster/history"
)

type api = history.API

const v2, v3 = history.V2, history.V3

var apis = []api{v2, v3}

func otherAPI(a api) api { return 1 - a }

// The directories, each with one writer. Both APIs write to the last one, which steps may share.
const dirV2, dirV3, dirBoth = "/two", "/three", "/both"

var directories = []string{dirV2, dirV3, dirBoth}

// model is what the cluster has acknowledged. It is exact: a writer settles the outcome of each
// write before it makes the next.
type model struct {
	dirs map[string]*directory // each belongs to its writer while that runs

	// Steps change these only while no writer runs.
	lease     int64     // outlasts the life; writers attach keys to it
	password  [2]string // of root, by API; "" before there is a root
	protected [2]bool   // by API: it asks for passwords

	compacted int64 // the oldest revision that can be read
}

// directory is what the two APIs hold below one path.
type directory struct {
	keys   [2]map[string]entry // by API
	shared bool
}

// entry is a key's state. The zero entry is a missing key.
type entry struct {
	value string
	// version is modifiedIndex or mod_revision. It is 0 for a copy that a share has made, until
	// that copy is read.
	version int64
	timed   bool // it has a TTL or a lease
}

func newModel() model {
	m := model{dirs: map[string]*directory{}}
	for _, path := range directories {
		m.dirs[path] = &directory{keys: [2]map[string]entry{{}, {}}}
	}
	return m
}

// rootPassword is the password that opens everything through an API; "" if none is needed.
func (m *model) rootPassword(through api) string {
	for _, a := range []api{through, otherAPI(through)} {
		if m.protected[a] {
			return m.password[a]
		}
	}
	return ""
}

// revokeLease deletes the keys of the lease.
func (m *model) revokeLease() {
	for _, d := range m.dirs {
		for key, e := range d.keys[v3] {
			if e.timed {
				d.write(v3, key, entry{})
			}
		}
	}
}

// write records a write through one API. A share copies the value, but not the TTL or lease.
func (d *directory) write(a api, key string, e entry) {
	d.set(a, key, e)
	if d.shared {
		d.set(otherAPI(a), key, entry{value: e.value})
	}
}

func (d *directory) set(a api, key string, e entry) {
	if e.value == "" {
		delete(d.keys[a], key)
	} else {
		d.keys[a][key] = e
	}
}

// share makes the other API's keys those of keep. Keys that are equal already stay untouched.
func (d *directory) share(keep api) {
	d.shared = true
	for _, key := range names(d.keys[v2], d.keys[v3]) {
		if value := d.keys[keep][key].value; value != d.keys[otherAPI(keep)][key].value {
			d.set(otherAPI(keep), key, entry{value: value})
		}
	}
}

func (d *directory) clone() *directory {
	keys := [2]map[string]entry{maps.Clone(d.keys[v2]), maps.Clone(d.keys[v3])}
	return &directory{keys: keys, shared: d.shared}
}

// compare returns the first difference between the model and the keys that an API showed.
func (d *directory) compare(a api, got map[string]entry) error {
	for _, key := range names(d.keys[a], got) {
		if want := d.keys[a][key]; !want.matches(got[key]) {
			return fmt.Errorf("%v key %s is %v, want %v", a, key, got[key], want)
		}
	}
	return nil
}

func (e entry) matches(got entry) bool {
	if e.version == 0 {
		got.version = 0
	}
	return e == got
}

func (e entry) String() string {
	if e.value == "" {
		return "missing"
	}
	return fmt.Sprintf("%q (version %d, timed %t)", e.value, e.version, e.timed)
}

// names returns the keys of all the maps, sorted.
func names[V any](sets ...map[string]V) []string {
	var all []string
	for _, set := range sets {
		all = slices.AppendSeq(all, maps.Keys(set))
	}
	slices.Sort(all)
	return slices.Compact(all)
}
