//go:build long

package lives

import (
	"fmt"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
)

// observers are the clients that feed the checker of the guarantees. Their keys are not in the model.
// The readers and watchers run all the time, and the load runs whenever the life's writers do.
type observers struct {
	*clients.Clients
	number  int    // of the history within the life
	origin  string // see History.Successor
	members map[*member]*clients.Member
	working bool
}

// beginHistory judges the history so far, and begins that of a cluster which starts with a model's
// passwords. None of its members may run yet.
func (l *life) beginHistory(origin string, from model) {
	h, number := history.New(cluster.Election), 0
	if last := l.observers; last != nil {
		l.endHistory()
		h, number = last.Successor(origin), last.number+1
	}
	o := &observers{number: number, origin: origin, members: map[*member]*clients.Member{}}
	o.Clients = clients.New(h, clients.Options{
		Dir: fmt.Sprint("/history", number), Keys: 3, Pace: time.Second, Seed: l.seed,
	})
	for _, a := range apis {
		if l.stage.managed || from.protected[a] {
			o.Protect(a, from.rootPassword(a))
		}
		o.Watch(clients.Watch{API: a, Stream: number%2 == int(l.seed%2), Silence: time.Second, Restarts: true})
	}
	l.observers = o
}

// beginRestored is beginHistory for a restore of the latest backup. Only several members that restore
// one file separately may get an ID that an earlier restore has made.
func (l *life) beginRestored(separately bool) {
	origin := l.backup.file
	if !separately {
		origin = fmt.Sprintf("restore %d, of %s", l.observers.number+1, origin)
	}
	l.beginHistory(origin, l.backup.model)
}

func (l *life) endHistory() {
	l.observers.Close()
	l.note("%v", l.observers.History)
	if err := l.observers.Check(); err != nil {
		l.t.Error(err)
	}
}

// observe is called before a member is launched.
func (l *life) observe(m *member) {
	p := m.NextProcess()
	p.Older = m.program != current
	l.observeAs(m, p)
}

func (l *life) observeAs(m *member, p history.Process) {
	o := l.observers
	if m.outsider {
		l.overlook(m)
		return
	}
	if o.members[m] == nil {
		address := clients.Address{URL: m.Endpoint, Dial: m.Dial}
		if l.stage.managed { // the CA is not known yet, and may change
			address.TLS = l.asRoot(m.Member)
			address.TLS.RootCAs, address.TLS.InsecureSkipVerify = nil, true
		}
		// A clone has the name of its original.
		o.members[m] = o.Add(fmt.Sprintf("%s#%d", m.Name, len(o.members)), address)
	}
	o.members[m].Start(p)
}

// overlook keeps the observers from a member until its next launch.
func (l *life) overlook(m *member) {
	if observed := l.observers.members[m]; observed != nil {
		observed.Leave()
	}
}

// makeOutsiders keeps the observers from members, also after a launch.
func (l *life) makeOutsiders(members []*member) {
	for _, m := range members {
		m.outsider = true
		l.overlook(m)
	}
}

// work starts the load, unless it runs. It grants no lease, because the model knows all leases.
func (o *observers) work() {
	if o.working {
		return
	}
	o.working = true
	o.Contend(2)
	for _, a := range apis {
		o.Work(clients.Load{
			API: a, Clients: 1, Mix: clients.Mix{Get: 2, Put: 1, CAS: 1}, TTLs: a == v2,
			Pause: 5 * pace, Timeout: time.Second,
		})
	}
}

// rest ends the load. Lives have learners, alarms and changing passwords, so no refusal is odd.
func (o *observers) rest() {
	_ = o.Rest()
	o.working = false
}
