package store

import "testing"

func digestAfter(t *testing.T, commands ...Command) Digest {
	s := New(Options{})
	for _, c := range commands {
		s.Apply(0, 0, c)
	}
	d, err := s.AppliedView(0, 0).Digest(func(int) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDigest(t *testing.T) {
	set := func(path, value string) Command { return Command{Method: MethodPut, Path: path, Val: value} }
	for name, c := range map[string]struct {
		a, b  Command
		equal bool
	}{
		"value":           {set("/1/a", "1"), set("/1/a", "2"), false},
		"hidden name":     {set("/1/_a", ""), set("/1/_b", ""), false},
		"end of the name": {set("/1/ab", "c"), set("/1/a", "bc"), false},
		"directory":       {set("/1/a", ""), Command{Method: MethodPut, Path: "/1/a", Dir: true}, false},
		"TTL":             {set("/1/a", ""), Command{Method: MethodPut, Path: "/1/a", Expiration: oldest}, false},
		"user":            {set("/2/users/u", "1"), set("/2/users/u", "2"), false},
		"index":           {set("/0/a", ""), Command{}, false},
		"member record":   {set("/0/a", "1"), set("/0/a", "2"), true},
		"not UTF-8":       {set("/1/a", "\xff\xfe"), set("/1/a", "\ufffd\ufffd"), true},
		"in a name":       {set("/1/\xff", ""), set("/1/\ufffd", ""), true},
		"checkpoint":      {Checkpoint(), Command{}, true},
	} {
		first := Command{Method: MethodPut, Path: "/1/k", Expiration: oldest}
		if a, b := digestAfter(t, first, c.a), digestAfter(t, first, c.b); (a == b) != c.equal {
			t.Errorf("%s: %v and %v", name, a, b)
		}
	}
	if digestAfter(t, set("/0/a", "")) != digestAfter(t) {
		t.Error("the index counts although v2 is unused")
	}
}
