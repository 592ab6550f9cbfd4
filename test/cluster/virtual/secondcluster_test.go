//go:build long

package virtual

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/inprocess"
)

// settle gives a cluster of some origin three running members that have the founding's mark.
func (c *cluster) settle(from origin) {
	from.begin(c, func() {})
	c.recover(c.members...)
	c.pass(3)
}

// startDoubtful starts members at the same moment, and fails if one of them denies the last acknowledged
// key in the next election timeouts. It returns why each start was refused.
func (c *cluster) startDoubtful(members []*member) (refusals []error) {
	refusals = make([]error, len(members))
	key := c.written[len(c.written)-1]
	var running sync.WaitGroup
	for i, m := range members {
		next := m.afterRestart()
		running.Go(func() { refusals[i] = m.tryStart() }) // a join can take minutes
		running.Go(func() { next.neverDenies(key) })
	}
	running.Wait()
	return refusals
}

// neverDenies keeps reading a key for long enough that a new cluster would have elected a leader.
func (m *member) neverDenies(key string) {
	for range 20 {
		if status, _, _ := m.send(m.c.election/4, "GET", "/v2/keys"+key, ""); status == http.StatusNotFound {
			m.c.t.Errorf("%v denies the acknowledged key %s", m, key)
			return
		}
		m.c.pass(0.5)
	}
}

// Two of three members start on empty disks while the holder runs.
func TestTwoLostDisks(t *testing.T) {
	forEachOrigin(t, func(t *testing.T, from origin, o options) {
		for _, k := range []struct {
			holder int
			flag   string
		}{{2, "--repair"}, {2, "--repair=false"}, {0, "--repair"}, {0, "--repair=false"}} {
			t.Run(fmt.Sprintf("m%d-holds,%s", k.holder+1, k.flag), func(t *testing.T) {
				run(t, o, func(c *cluster) {
					c.settle(from)
					c.loseAllBut(c.members[k.holder], k.flag)
				})
			})
			if from.selfManaged { // in each case, two members try to join for minutes
				break
			}
		}
	})
}

// loseAllBut restarts the others on empty disks, with one more flag. The holder then has to continue alone.
func (c *cluster) loseAllBut(holder *member, flag string) {
	emptied := c.without(holder)
	if c.selfManaged { // as the manual demands, since --init is an exception to guarantee 1
		c.members[0].bootstrap = holder.joinFlags()
	}
	for _, m := range emptied {
		m.loseDisk()
		m.bootstrap = append(m.bootstrap, flag)
	}
	c.startDoubtful(emptied)
	for _, m := range emptied {
		_ = m.kill() // it may have ended by itself
	}
	inprocess.Must(c.t, holder.stop())
	holder.start() // the flag below is ignored if the last start had it too
	inprocess.Must(c.t, holder.stop())
	c.members = []*member{holder}
	holder.start("--force-new-cluster")
	c.compare()
}

// Four new members get a list of seven founders, in which they are a majority.
func TestFoundersAreAddedToTheList(t *testing.T) {
	forEachOrigin(t, func(t *testing.T, from origin, o options) {
		run(t, o, func(c *cluster) {
			c.settle(from)
			old := c.members
			added := c.founders(4)[len(old):]
			c.members = old
			if c.selfManaged { // it has no list, so new machines get the flags of a later member
				for _, m := range added {
					m.bootstrap = old[0].joinFlags()
				}
			}
			for i, err := range c.startDoubtful(added) {
				if c.selfManaged {
					inprocess.Must(t, err)
					c.members = append(c.members, added[i])
				} else if !strings.Contains(fmt.Sprint(err), "member add") {
					t.Fatalf("%v was not told to use member add: %v", added[i], err)
				}
			}
			if !c.selfManaged {
				c.admit(added[0])
			}
			c.compare()
		})
	})
}

// The first member of a grown cluster has --repair and backups, and loses its disk while its peers are down.
func TestLoneFounderWithBackupsAwaitsItsPeers(t *testing.T) {
	for name, begin := range map[string]func(*cluster, func()){"grown": beginWithOne, "restored": beginFromBackup(1)} {
		t.Run(name, func(t *testing.T) {
			backups := t.TempDir()
			files := func() string {
				entries, err := os.ReadDir(backups)
				inprocess.Must(t, err)
				return fmt.Sprint(entries)
			}
			run(t, usual(0), func(c *cluster) {
				c.settle(origin{begin: begin})
				first := c.members[0]
				first.bootstrap = append(first.bootstrap, "--repair", "--backup-dir", backups, "--backup-every", "1s")
				inprocess.Must(t, first.stop())
				c.recover(c.members...)
				c.pass(3)
				killAll(c)
				first.loseDisk()
				before := files()
				for range 2 { // a restart does not end the wait
					inprocess.Must(t, first.kill())
					inprocess.Must(t, c.startDoubtful([]*member{first})[0])
				}
				c.pass(3700) // nor does the end of the probation
				first.neverDenies(c.written[0])
				if after := files(); after != before {
					t.Errorf("the backups were %s, and are %s", before, after)
				}
				c.compare()
			})
		})
	}
}
