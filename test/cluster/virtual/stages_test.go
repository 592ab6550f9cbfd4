//go:build long

package virtual

import (
	"os/exec"
	"path/filepath"
	"testing/synctest"
	"time"

	"pando/test/harness/inprocess"
)

// setup is how the members of a cluster are started.
type setup string

const (
	withInit   setup = "init"
	withFlags  setup = "flags"
	withRepair setup = "repair" // etcd's flags and --repair
)

var setups = []setup{withInit, withFlags, withRepair}

func (s setup) options() options {
	o := options{election: time.Second, selfManaged: s == withInit}
	if s == withRepair {
		o.flags = []string{"--repair"}
	}
	return o
}

// steps are events in a cluster's life.
type steps []func(*cluster)

func (s steps) play(c *cluster) {
	for _, step := range s {
		step(c)
		c.pass(3) // the marks and the votes settle
	}
}

// stage is a moment in a cluster's life at which images are taken.
type stage struct {
	name          string
	members       int // that have an image
	before, after steps
	// exception has the words in docs/reference/guarantees.md that let the image keep serving.
	exception string
}

var stages = []stage{
	{name: "founded", members: 1, before: steps{foundAlone}},
	{name: "established", members: 1, before: steps{foundAlone, restADay}},
	{name: "joining", members: 1, before: steps{foundAlone, announceOne}, after: steps{startAll}},
	{name: "both-joining", members: 1, before: steps{foundAlone, announceOne, announceOne}, after: steps{startAll}},
	{name: "two", members: 2, before: steps{foundAlone, addOne}},
	{name: "peer-gone", members: 1, before: steps{foundAlone, addOne}, after: steps{removeLast}},
	{name: "three", members: 3, before: steps{foundAlone, fillUp}},
	{name: "before-replacement", members: 3, before: steps{foundAlone, fillUp}, after: steps{removeLast}},
	{name: "shrunk", members: 1, before: steps{foundAlone, fillUp, removeLast, removeLast}},
	{name: "before-force", members: 3, before: steps{foundAlone, fillUp}, after: steps{forceFirst}},
	{name: "forced", members: 1, before: steps{foundAlone, restADay, fillUp, forceFirst}},
	{name: "restored", members: 1, before: steps{foundAlone, restoreFirst}},
	{name: "three-before-restore", members: 3, before: steps{foundAlone, fillUp}, after: steps{restoreFirst}},
	{
		name: "before-restore", members: 1, before: steps{foundAlone}, after: steps{restoreFirst},
		exception: "The image predates a restore",
	}, {
		name: "forced-alone", members: 1, before: steps{foundAlone, restADay, forceFirst},
		exception: "The image records a forced start",
	}, {
		name: "forced-early", members: 1, before: steps{foundAlone, fillUp, forceFirst},
		exception: "The image records a forced start",
	}, {
		name: "before-removal", members: 1, before: steps{foundAlone}, after: steps{fillUp, addOne, removeFirst},
		exception: "No member calls in its first minute",
	},
}

func foundAlone(c *cluster) {
	first := c.founders(1)[0]
	if c.selfManaged {
		first.bootstrap = []string{"--init"}
	}
	c.recover(first)
}

func startAll(c *cluster) { c.recover(c.members...) }

func killAll(c *cluster) {
	for _, m := range c.members {
		inprocess.Must(c.t, m.kill())
	}
}

// restADay ends the probation of a lone founder.
func restADay(c *cluster) {
	killAll(c)
	c.pass(24 * 3600)
	startAll(c)
}

// announceOne prepares the first start of a further member.
func announceOne(c *cluster) {
	first, added := c.members[0], c.newMember()
	if !c.selfManaged {
		first.insist("POST", "/v2/members", added.record(), "peerURL")
	}
	c.members = append(c.members, added)
	for _, m := range c.members {
		if m.starts == 0 {
			m.bootstrap = first.joinFlags()
		}
	}
}

func addOne(c *cluster) { steps{announceOne, startAll}.play(c) }

// fillUp gives the cluster three voters.
func fillUp(c *cluster) {
	for len(c.members) < 3 {
		addOne(c)
	}
	for _, m := range c.members {
		m.awaitVote()
	}
}

func removeFirst(c *cluster) { c.members[0].leave() }
func removeLast(c *cluster)  { c.members[len(c.members)-1].leave() }

func (m *member) leave() {
	m.c.remove(m, m.c.without(m)[0])
	m.c.pass(2)
	m.retire()
}

func forceFirst(c *cluster) {
	killAll(c)
	c.members = c.members[:1]
	c.members[0].start("--force-new-cluster")
	startAll(c)
}

func restoreFirst(c *cluster) {
	c.restoreAll()
	c.members = c.members[:1]
	startAll(c)
}

// image returns a copy of the member's directory, as a power cut would leave it.
func (m *member) image() string {
	synctest.Wait()
	image := filepath.Join(m.c.t.TempDir(), "image")
	inprocess.Must(m.c.t, exec.Command("cp", "-Rp", m.dir, image).Run()) // it keeps files sparse
	return image
}

// revert kills the member. Its next start is on the image.
func (m *member) revert(image string) {
	m.c.note("revert", m)
	inprocess.Must(m.c.t, m.kill())
	m.dir = image
}
