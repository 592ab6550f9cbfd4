//go:build long

package virtual

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/internal/backup"
	"pando/internal/host/fsys"
	"pando/test/harness/inprocess"
	"pando/test/harness/need"
	harness "pando/test/harness/server"
)

// origin is one way in which a cluster can begin.
type origin struct {
	name        string
	selfManaged bool
	// begin gives an empty cluster three members that have all run. It calls early when the cluster
	// first takes writes.
	begin func(c *cluster, early func())
	// program returns an earlier program that writes the directories, if there is no begin.
	program func(testing.TB) harness.Options
}

var origins = []origin{
	{name: "founders", begin: beginWithThree},
	{name: "grown", begin: beginWithOne},
	{name: "discovery", begin: beginByDiscovery},
	{name: "init", begin: beginWithInit, selfManaged: true},
	{name: "restored", begin: beginFromBackup(3)},
	{name: "restored-and-grown", begin: beginFromBackup(1)},
	{name: "forced", begin: beginByForce},
	{name: "etcd", program: func(t testing.TB) harness.Options {
		need.Test(t, need.Program("etcd"))
		return harness.Options{Binary: "etcd", Args: []string{"--enable-v2"}}
	}},
	{name: "1.0.0", program: func(t testing.TB) harness.Options { // a release without a founding mark
		need.Full(t)
		return harness.Options{Binary: harness.Release(t, "1.0.0")}
	}},
}

// forEachOrigin runs a subtest for each origin. The subtest gets the options of an empty cluster, and an
// origin that has a begin.
func forEachOrigin(t *testing.T, test func(*testing.T, origin, options)) {
	for _, from := range origins {
		t.Run(from.name, func(t *testing.T) {
			o := options{election: time.Second, selfManaged: from.selfManaged, flags: []string{"--snapshot-count", "1000"}}
			if from.program != nil {
				o.peerPort, from.begin = runProgram(t, from.program(t))
			}
			test(t, from, o)
		})
	}
}

// grow adds members until there are three. Each gets the flags that `member add` prints.
func (c *cluster) grow() {
	for len(c.members) < 3 {
		c.admit(c.newMember())
	}
}

func (c *cluster) admit(added *member) {
	c.members[0].insist("POST", "/v2/members", added.record(), "peerURL")
	c.enlist(added)
	c.recover(c.members...)
	added.awaitVote()
}

func (m *member) awaitVote() { m.insist("GET", "/metrics", "", "etcd_server_is_learner 0") }

func beginWithThree(c *cluster, early func()) {
	c.recover(c.founders(3)...)
	early()
}

func beginWithOne(c *cluster, early func()) {
	c.recover(c.founders(1)...)
	early()
	c.grow()
}

// planDiscovery starts a discovery service, and gives three founders its URL.
func planDiscovery(c *cluster) {
	service := c.founders(1)[0]
	c.members = nil
	service.start()
	service.insist("PUT", "/v2/keys/token/_config/size?value=3", "", `"set"`)
	for _, m := range c.founders(3) {
		m.bootstrap = []string{"--discovery", service.clientURL() + "/v2/keys/token"}
	}
}

func beginByDiscovery(c *cluster, early func()) {
	planDiscovery(c)
	var starting sync.WaitGroup // each start waits for the other members
	for _, m := range c.members {
		starting.Go(func() { _ = m.tryStart() }) // recover reports a failure
	}
	starting.Wait()
	c.recover(c.members...)
	early()
}

func beginWithInit(c *cluster, early func()) {
	first := c.founders(3)[0]
	first.bootstrap = []string{"--init"}
	c.recover(first)
	early()
	for _, m := range c.without(first) {
		m.bootstrap = first.joinFlags()
		c.recover(m)
	}
	for _, m := range c.members {
		m.awaitVote()
	}
}

// joinFlags returns the flags with which a new member joins this member's cluster.
func (m *member) joinFlags() []string {
	if !m.c.selfManaged {
		return m.c.bootstrap("existing")
	}
	var made struct{ Token string }
	inprocess.Must(m.c.t, json.Unmarshal(m.insist("POST", "/v2/tokens", `{"ttl":3600}`, `"token"`), &made))
	return []string{"--join", made.Token}
}

// orderRejoin leaves what `pando rejoin` leaves.
func (m *member) orderRejoin(through *member) {
	o := backup.Order{Keep: fmt.Sprint(m.starts), Join: through.peerURL(), SelfManaged: m.c.selfManaged}
	if o.SelfManaged {
		o.Join = through.joinFlags()[1]
	}
	inprocess.Must(m.c.t, o.Write(fsys.OS, m.dir))
}

// restoreAll stops every member, and replaces its data by one backup.
func (c *cluster) restoreAll() {
	file := filepath.Join(c.t.TempDir(), "backup")
	last := c.members[len(c.members)-1] // it has applied every write
	inprocess.Must(c.t, os.WriteFile(file, last.insist("GET", "/v2/snapshot", "", "kept"), 0o600))
	for _, m := range c.members {
		m.loseDisk()
		inprocess.Must(c.t, (&backup.Restore{File: file, DataDir: m.dir}).Run())
	}
}

// beginFromBackup restores so many members, and adds the others.
func beginFromBackup(size int) func(*cluster, func()) {
	return func(c *cluster, early func()) {
		c.recover(c.founders(size)...)
		c.restoreAll()
		c.recover(c.members...)
		early()
		c.grow()
	}
}

func beginByForce(c *cluster, early func()) {
	c.recover(c.founders(3)...)
	c.pass(1)
	survivor, lost := c.members[0], c.without(c.members[0])
	inprocess.Must(c.t, survivor.kill())
	for _, m := range lost {
		m.loseDisk()
	}
	c.members = []*member{survivor}
	survivor.start("--force-new-cluster")
	c.recover(survivor)
	early()
	for _, m := range lost {
		c.admit(m)
	}
}

// runProgram runs three processes of an earlier program in real time, on the addresses of the first
// three members. It returns their peer port, and an origin's begin that copies their directories.
// That begin never starts the second member, so the cluster gets no founding mark.
func runProgram(t *testing.T, program harness.Options) (peerPort string, begin func(*cluster, func())) {
	_, peerPort, _ = net.SplitHostPort(harness.FreeAddr(t))
	plan := &cluster{t: t, peerPort: peerPort}
	var running []*harness.Server
	for _, m := range plan.founders(3) {
		program.Name, program.Dir, program.Bootstrap = m.name, m.dir, m.bootstrap
		program.Client, program.Peer = harness.FreeAddr(t), strings.TrimPrefix(m.peerURL(), "http://")
		running = append(running, harness.Launch(t, program))
	}
	for _, s := range running {
		s.AwaitLog(t, "published")
	}
	for i, s := range running {
		inprocess.Must(t, s.Ready(harness.Patience))
		harness.Put(t, s.Endpoint, fmt.Sprint("/kept/earlier", i), "1")
	}
	for _, s := range running {
		s.Kill()
	}
	return peerPort, func(c *cluster, early func()) {
		for i, m := range c.founders(3) {
			inprocess.Must(c.t, exec.Command("cp", "-Rp", plan.members[i].dir, m.dir).Run()) // it keeps files sparse
			c.written = append(c.written, fmt.Sprint("/kept/earlier", i))
		}
		c.recover(c.without(c.members[1])...)
		early()
	}
}
