package admission

import "testing"

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		sender          Sender
		led, leaderless Verdict
	}{
		"a member":               {Sender{Cluster: 7, ID: 2, Mark: "A", Known: true}, Accept, Accept},
		"a new member":           {Sender{Cluster: 7, ID: 4, Mark: "A"}, Unknown, Greet},
		"a new etcd":             {Sender{Cluster: 7, ID: 4}, Unknown, Greet},
		"admitted, then removed": {Sender{Cluster: 7, ID: 4, Known: true, Removed: true}, Removed, Removed},
		"a twin":                 {Sender{Cluster: 7, ID: 1, Known: true}, Unknown, Unknown},
		"no ID":                  {Sender{Cluster: 7}, Unknown, Unknown},
		"another cluster":        {Sender{Cluster: 8, ID: 4, Mark: "A"}, OtherCluster, OtherCluster},
		"another founding":       {Sender{Cluster: 7, ID: 4, Mark: "B"}, OtherFounding, OtherFounding},
		// Removed would end a process that is a member of its own cluster.
		"a removed ID of another founding": {
			Sender{Cluster: 7, ID: 3, Mark: "B", Removed: true}, OtherFounding, OtherFounding,
		},
	} {
		for leaderless, want := range map[bool]Verdict{false: c.led, true: c.leaderless} {
			got := Judge(Receiver{Cluster: 7, ID: 1, Mark: "A", Leaderless: leaderless}, c.sender)
			if got != want {
				t.Errorf("%s, leaderless %t: got verdict %d, want %d", name, leaderless, got, want)
			}
		}
	}
}

func TestContinues(t *testing.T) {
	const receiver, gone, sender = 1, 3, 4
	for name, c := range map[string]struct {
		listed []uint64
		want   bool
	}{
		"a later list":               {[]uint64{receiver, sender, 5}, true},
		"the sender is catching up":  {[]uint64{receiver, 2}, false},
		"the receiver is no member":  {[]uint64{2, sender}, false},
		"the receiver went on alone": {[]uint64{receiver, gone, sender}, false},
	} {
		got := Continues(c.listed, sender, receiver, func(id uint64) bool { return id == gone })
		if got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
