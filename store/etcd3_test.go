package store

import "testing"

func TestOnlyEtcd35RefusesOnlyTheUpdateOfADirectory(t *testing.T) {
	for _, version := range []string{"2.3.0", "3.4.0", "3.5.0"} {
		s := New(Options{})
		applyAll(s, Command{Method: MethodPut, Path: "/0/version", Val: version}, putKey("/dir/key", "1"))
		update := Command{Method: MethodPut, Path: keysPrefix + "/dir", PrevExist: new(true)}
		if got := s.Etcd35Refuses(&update); got != (version == "3.5.0") {
			t.Errorf("%s refuses the update of a directory: %t", version, got)
		}
		for name, change := range map[string]func(*Command){
			"a set":         func(c *Command) { c.PrevExist = nil },
			"a creation":    func(c *Command) { c.PrevExist = new(false) },
			"a value":       func(c *Command) { c.Val = "1" },
			"a deletion":    func(c *Command) { c.Method = MethodDelete },
			"a comparison":  func(c *Command) { c.PrevIndex = 1 },
			"a key":         func(c *Command) { c.Path += "/key" },
			"a missing key": func(c *Command) { c.Path += "/missing" },
			"the root":      func(c *Command) { c.Path = keysPrefix },
		} {
			other := update
			change(&other)
			if s.Etcd35Refuses(&other) {
				t.Errorf("%s refuses %s", version, name)
			}
		}
	}
}
