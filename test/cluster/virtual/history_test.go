package virtual

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"

	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
)

// observe starts clients that feed the checker of the guarantees. Their readers ask every member, also
// those that are added later. They are slow, because each request costs real time. The function that
// it returns ends them, and checks the history.
func (c *cluster) observe(seed uint64) (judge func()) {
	c.observers = clients.New(history.New(c.election), clients.Options{
		Dir: "/history", Keys: 2, Pace: 8 * c.election, Seed: seed,
	})
	for _, m := range c.members {
		m.announce(history.Process{Running: true})
	}
	apis := []history.API{history.V2, history.V3}
	if c.tight {
		apis = apis[:1]
	}
	for _, a := range apis { // without leases, because awaitProgress waits for the end of all
		mix := clients.Mix{Get: 2, Put: 1, CAS: 1}
		if a == history.V2 {
			mix.Txn = 2
		}
		c.observers.Work(clients.Load{
			API: a, Clients: 1, Mix: mix, TTLs: a == history.V2,
			Pause: c.election / 2, Timeout: c.election,
		})
		c.observers.Watch(clients.Watch{API: a, Stream: seed%2 == 0, Silence: 3 * c.election, Restarts: true})
	}
	c.observers.Contend(2)
	return func() {
		c.observers.Close()
		c.t.Log(c.observers.History)
		if err := c.observers.Check(); err != nil {
			c.t.Error(err)
		}
	}
}

// announceStart is called before a member starts.
func (m *member) announceStart() {
	if m.c.observers != nil {
		_, err := os.Stat(filepath.Join(m.dir, "member"))
		m.announce(history.Process{Blank: os.IsNotExist(err)})
	}
}

func (m *member) announce(p history.Process) {
	if m.observed == nil {
		m.observed = m.c.observers.Add(m.name, clients.Address{
			URL: "http://" + m.ip,
			Dial: func(ctx context.Context) (net.Conn, error) {
				return m.c.dial(ctx, "tcp", *m.address.Load())
			},
		})
	}
	m.address.Store(new(strings.TrimPrefix(m.clientURL(), "http://")))
	m.observed.Start(p)
}
