//go:build long

package virtual

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"pando/test/harness/seeds"
)

var cellsPerOrigin = flag.Int("cells", 5, "how many of its 90 cells TestLostDisks runs for each origin")

// cell is one case in the table of lost disks. Of three members, one loses its disk, one is stale,
// and the third, the holder, has the only other copy of the last write.
type cell struct {
	origin   string
	emptied  string // the first member or a later member as a follower, or the first member as the leader
	flags    string
	meets    string
	restarts bool // during its catch-up
}

// Whom the emptied member meets at first. Everybody comes later.
const (
	everybody   = "everybody"
	stalePeer   = "stale-peer"
	onlyDials   = "only-dials-out" // the stale peer cannot dial the emptied member
	onlyDialled = "only-is-dialled"
	nobody      = "nobody"
)

func cellsOf(origin string) (cells []cell) {
	for _, emptied := range []string{"first", "later", "leader"} {
		for _, flags := range []string{"old-flags", "existing", "repair"} {
			for _, meets := range []string{everybody, stalePeer, onlyDials, onlyDialled, nobody} {
				cells = append(cells, cell{origin, emptied, flags, meets, false}, cell{origin, emptied, flags, meets, true})
			}
		}
	}
	return cells
}

func (k cell) String() string {
	return fmt.Sprintf("%s,%s,%s,restarts=%t", k.emptied, k.flags, k.meets, k.restarts)
}

// beginsAlone reports whether the member's flags ask for a new cluster of one.
func (k cell) beginsAlone() bool {
	single := slices.Contains([]string{"grown", "restored-and-grown", "init"}, k.origin)
	return single && k.emptied != "later" && k.flags != "existing"
}

// changesID reports whether such a member's new cluster has another ID than its old cluster.
func (k cell) changesID() bool { return k.origin != "grown" }

// unwarned reports whether such a member cannot learn of its old cluster from the peers that it meets at first.
// Exactly these cells serve an empty tree. They are the exceptions to guarantee 1 in docs/reference/guarantees.md.
func (k cell) unwarned() bool {
	uncalled := k.meets == nobody || k.meets == onlyDials
	unconfirmed := k.meets == onlyDialled && k.changesID()
	return k.beginsAlone() && (uncalled || unconfirmed || k.origin == "init")
}

// TestLostDisks empties one disk of a cluster in each way. The member has to rejoin with all writes, by
// itself or by its own advice. The whole table runs with -cells 90.
func TestLostDisks(t *testing.T) {
	r := seeds.Rand(t)
	forEachOrigin(t, func(t *testing.T, from origin, o options) {
		cells := cellsOf(from.name)
		r.Shuffle(len(cells), func(i, j int) { cells[i], cells[j] = cells[j], cells[i] })
		for _, k := range cells[:min(len(cells), *cellsPerOrigin)] {
			t.Run(k.String(), func(t *testing.T) {
				run(t, o, func(c *cluster) { playLoss(c, from, k) })
			})
		}
	})
}

// The sample may miss the cells in which 1.5.0 or 1.6.0 lost writes.
func TestKnownLossesOfDisks(t *testing.T) {
	for _, k := range []cell{
		{"founders", "later", "existing", onlyDials, false},
		{"grown", "leader", "old-flags", everybody, false},
		{"grown", "leader", "repair", nobody, false},
		{"grown", "first", "existing", stalePeer, true},
		{"grown", "first", "old-flags", onlyDialled, false},
		{"restored-and-grown", "first", "repair", everybody, false},
		{"restored-and-grown", "first", "old-flags", nobody, false},
	} {
		from := origins[slices.IndexFunc(origins, func(o origin) bool { return o.name == k.origin })]
		t.Run(k.String(), func(t *testing.T) {
			o := options{election: time.Second, flags: []string{"--snapshot-count", "1000"}}
			run(t, o, func(c *cluster) { playLoss(c, from, k) })
		})
	}
}
