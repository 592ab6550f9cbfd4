//go:build long

package virtual

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/test/harness/inprocess"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

// sampledStrangers is how many kinds of stranger a run without the tag full meets.
const sampledStrangers = 12

// TestStrangers states the law: whatever responds at a stopped member's address, the majority serves both
// APIs, and the member can return. Meanwhile members run, compare their data, restart and join.
func TestStrangers(t *testing.T) {
	seed, kinds := seeds.Of(t), strangers()
	order := rand.New(rand.NewPCG(seed, 0)).Perm(len(kinds))
	if !need.IsFull() {
		order = order[:sampledStrangers]
	}
	for _, i := range order {
		t.Run(kinds[i].name, func(t *testing.T) {
			run(t, usual(3), func(c *cluster) {
				life{c, rand.New(rand.NewPCG(seed, uint64(i)))}.outlast(kinds[i])
			})
		})
	}
}

// outlast gives a random member's address to a stranger for a while.
func (l life) outlast(s stranger) {
	absent := l.pick(l.members)
	l.servesBothAPIs(l.members)
	halt := []func() error{absent.stop, absent.kill}[l.IntN(2)]
	inprocess.Must(l.t, halt())
	tenant := l.occupy(absent, s)
	defer tenant.end()
	if s.relay != nil {
		l.pass(1) // the members meet the stranger before a restart moves the client port behind it
	}

	steps := []func(absent *member){l.compareData, l.restartAnother, l.joinBeside}
	for _, i := range l.Perm(len(steps)) {
		steps[i](absent)
		l.servesBothAPIs(l.without(absent))
	}
	l.wantNoVerdict()
	if s.status != 0 {
		l.wantNamed(absent, s.status)
	}

	// After a change in DNS or a load balancer, the stranger keeps the connections that it has.
	if l.IntN(2) == 0 {
		tenant.end()
	} else {
		inprocess.Must(l.t, tenant.listener.Close())
	}
	l.compare()
	l.servesBothAPIs(l.members)
}

// compareData waits for two of the members' comparisons.
func (c *cluster) compareData(*member) { c.pass(22) }

func (l life) restartAnother(absent *member) {
	m := l.pick(l.without(absent))
	inprocess.Must(l.t, m.stop())
	m.start()
}

// joinBeside adds a member, which has to join at its first start.
func (l life) joinBeside(absent *member) {
	added := l.newMember()
	l.pick(l.without(absent)).insist("POST", "/v2/members", added.record(), "peerURL")
	l.recover(l.without(absent)...)
	l.enlist(added)
	added.start()
}

// servesBothAPIs demands writes of each member in both APIs, and that no member has an alarm.
func (c *cluster) servesBothAPIs(members []*member) {
	c.t.Helper()
	for _, m := range members {
		c.await("a write at "+m.name, m.write)
		m.insist("POST", "/v3/kv/put", `{"key":"YQ==","value":"YQ=="}`, "revision")
		if text := m.insist("POST", "/v3/maintenance/alarm", "{}", "header"); bytes.Contains(text, []byte("alarms")) {
			c.t.Fatalf("%v has an alarm: %s", m, text)
		}
	}
}

// wantNoVerdict fails if a member has logged an error, or has taken a stranger for etcd or for a member with other data.
func (c *cluster) wantNoVerdict() {
	c.t.Helper()
	for _, e := range c.logs.All() {
		believed := slices.ContainsFunc([]string{"etcd 3", "differ", "removed", "cluster 0,"}, func(word string) bool {
			return strings.Contains(e.Message, word)
		})
		if e.LoggerName != "TEST" && (believed || e.Level >= zap.ErrorLevel) {
			c.t.Fatalf("%s has logged: %s %v", e.LoggerName, e.Message, e.ContextMap())
		}
	}
}

func (c *cluster) wantNamed(absent *member, status int) {
	c.t.Helper()
	if line := fmt.Sprint(absent.peerURL(), " responds with status ", status); c.logged(line) == 0 {
		c.t.Fatalf("no member has logged %q", line)
	}
}

func strangerNamed(name string) stranger {
	all := strangers()
	return all[slices.IndexFunc(all, func(s stranger) bool { return s.name == name })]
}

// The joiner asks the lowest peer URL first.
func TestJoinerIgnoresAStrangerThatItAsksFirst(t *testing.T) {
	for _, name := range []string{"peer port of another cluster", "peer port of etcd 3.5", "client port of etcd 3.5", "own client port"} {
		t.Run(name, func(t *testing.T) {
			run(t, usual(3), func(c *cluster) {
				absent := c.members[0]
				c.servesBothAPIs(c.members)
				inprocess.Must(t, absent.stop())
				defer c.occupy(absent, strangerNamed(name)).end()
				life{c, seeds.Rand(t)}.joinBeside(absent)
				c.servesBothAPIs(c.without(absent))
				c.wantNoVerdict()
			})
		})
	}
}

// Two members come back at other addresses, where the third does not look for them yet.
func TestTwoStrangersDoNotOutvoteAMember(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		for _, moved := range c.members[1:] {
			old := &member{c: c, name: moved.name, ip: moved.ip}
			inprocess.Must(t, moved.stop())
			moved.ip = strings.Replace(moved.ip, "127.0.1.", "127.0.2.", 1)
			defer c.occupy(old, strangerNamed("{}")).end()
			moved.start()
			c.servesBothAPIs(c.members[:1])
		}
		c.compareData(nil)
		c.servesBothAPIs(c.members[:1])
		c.wantNoVerdict()
	})
}

// A mistyped port in `member add` is committed, and so outlasts a restart.
func TestSingleServerOutlastsAStrangerThatWasAdded(t *testing.T) {
	for _, name := range []string{"empty 403", "{}"} {
		t.Run(name, func(t *testing.T) {
			run(t, usual(1), func(c *cluster) {
				server, added := c.members[0], c.newMember()
				defer c.occupy(added, strangerNamed(name)).end()
				server.insist("POST", "/v2/members", added.record(), "peerURL")
				c.compareData(nil)
				inprocess.Must(t, server.stop())
				server.start()
				c.compareData(nil)
				c.servesBothAPIs(c.members)
				c.wantNoVerdict()
			})
		})
	}
}
