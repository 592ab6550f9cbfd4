//go:build long

package virtual

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/inprocess"
	"pando/test/harness/seeds"
)

// lockClient tries the members in the given order.
func (c *cluster) lockClient(members ...*member) *client.Client {
	var endpoints []string
	for _, m := range members {
		endpoints = append(endpoints, m.clientURL())
	}
	if len(c.members) == 1 { // the server has another port after a restart
		endpoints = append(endpoints, members[0].afterRestart().clientURL())
	}
	return clients.Through(&http.Transport{DialContext: c.dial}, endpoints...)
}

// keepsLocks causes a fault under 100 holders, whose refreshes are due at different moments. The
// fault has to take at least three seconds.
func (c *cluster) keepsLocks(endpoints []*member, fault func()) error {
	var locks []*client.Lock
	for n := range 50 {
		lock, err := c.lockClient(endpoints...).Lock(c.t.Context(), fmt.Sprint(n), client.LockOptions{})
		inprocess.Must(c.t, err)
		lead, err := c.lockClient(endpoints...).Elect(c.t.Context(), fmt.Sprint("/leaders/", n), "me", 0)
		inprocess.Must(c.t, err)
		locks = append(locks, lock, lead)
		c.pass(0.04)
	}
	fault()
	c.pass(4)
	lost := 0
	for _, l := range locks {
		ended := l.Context().Err() != nil
		if l.Unlock() != nil || ended {
			lost++
		}
	}
	if lost > 0 {
		return fmt.Errorf("%d of %d holders have lost their locks", lost, len(locks))
	}
	return nil
}

func TestLocksSurviveAHungMinority(t *testing.T) {
	for size, withLeader := range map[int]bool{5: false, 7: true} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			run(t, usual(0), func(c *cluster) {
				for _, m := range c.founders(size) {
					m.start()
					c.pass(0.013) // members that tick at the same instant split their votes far too often
				}
				c.recover(c.members...)
				c.pass(5)
				leader := c.awaitLeader(c.members...)
				order := append(c.without(leader), leader)
				if withLeader {
					order[0], order[size-1] = leader, order[0]
				}
				inprocess.Must(c.t, c.keepsLocks(order, func() {
					c.hang(order[:size/2]...)
					c.pass(3)
				}))
				order[size-1].put("a", "1")
				c.resume()
				c.compare()
			})
		})
	}
}

func TestLocksSurviveAnOutage(t *testing.T) {
	for name, begin := range map[string]func(*member){
		"killed": func(m *member) { inprocess.Must(m.c.t, m.kill()) },
		"hung":   func(m *member) { m.c.hang(m) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, usual(1), func(c *cluster) {
				inprocess.Must(c.t, c.keepsLocks(c.members, func() {
					begin(c.members[0])
					c.pass(4)
					c.resume()
				}))
			})
		})
	}
}

func TestContendersBesideAHungMinority(t *testing.T) {
	seed := seeds.Of(t)
	run(t, usual(5), func(c *cluster) {
		defer c.observe(seed)()
		c.observers.Contend(10)
		c.hangAWhile(c.members[:2]...)
	})
}

// A waiter gets the lock soon after the holder has let go, whatever has happened to the waiter's member.
func TestWaiterOutlastsFaults(t *testing.T) {
	for name, fault := range map[string]func(c *cluster){
		"its member hangs": func(c *cluster) { c.hang(c.members[0]) },
		"its place expires": func(c *cluster) {
			c.hang(c.members[:2]...)
			c.pass(14)
			c.resume()
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, usual(5), func(c *cluster) {
				ctx, cancel := context.WithCancel(c.t.Context())
				defer cancel()
				holder, err := c.lockClient(c.members[2:]...).Lock(ctx, "a", client.LockOptions{})
				inprocess.Must(c.t, err)
				waiter, result := c.lockClient(c.members[:2]...), make(chan error, 1)
				go func() {
					l, err := waiter.Lock(ctx, "a", client.LockOptions{})
					if err == nil {
						err = l.Unlock()
					}
					result <- err
				}()
				c.pass(1)
				fault(c)
				inprocess.Must(c.t, holder.Unlock())
				time.AfterFunc(10*time.Second, cancel)
				inprocess.Must(c.t, <-result)
			})
		})
	}
}

// A member stamps a refresh with its expiration, but reaches the leader only after the holder has
// refreshed the key elsewhere. The late refresh must not shorten the key's life.
func TestLateRefreshIsRefused(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		holder := c.lockClient(followers[0], leader)
		l, err := holder.Lock(c.t.Context(), "a", client.LockOptions{})
		inprocess.Must(c.t, err)
		defer l.Unlock()
		c.pass(1.9)
		c.cut(followers[0], leader)
		c.pass(4.7)
		c.heal(c.members...)
		c.pass(0.2)
		r, err := holder.Get(c.t.Context(), l.Key, client.GetOptions{Quorum: true})
		inprocess.Must(c.t, err)
		if early := l.Expiry().Sub(*r.Node.Expiration); early > time.Second {
			c.t.Errorf("the key expires %v earlier than its holder expects", early)
		}
	})
}
