package cluster

import (
	"os"
	"path/filepath"
	"time"

	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
)

// Observe points clients at the members. From now on, their history learns of each launch and of each
// change of a disk or a clock. nil ends that.
func (c *Cluster) Observe(by *clients.Clients) {
	c.clients, c.observed = by, map[*Member]*clients.Member{}
	for _, m := range c.Members() {
		if m.Running() {
			m.announce(history.Process{Running: true, Older: m.NextProcess().Older})
		}
	}
}

// Observed is the member as the clients of Observe know it.
func (m *Member) Observed() *clients.Member {
	c := m.cluster
	if c.observed[m] == nil {
		c.observed[m] = c.clients.Add(m.Name, clients.Address{URL: m.Endpoint, Dial: m.Dial})
	}
	return c.observed[m]
}

// NextProcess describes the process that Launch would start.
func (m *Member) NextProcess() history.Process {
	_, err := os.Stat(filepath.Join(m.Dir, "member"))
	return history.Process{Blank: os.IsNotExist(err), Older: m.binary.Path != ""}
}

func (m *Member) announce(p history.Process) {
	if m.cluster.clients != nil {
		m.Observed().Start(p)
		m.announceFaults()
	}
}

func (m *Member) announceFaults() {
	c := m.cluster
	if c.clients == nil {
		return
	}
	if m.faults.Full {
		m.Observed().FillDisk()
	}
	var clocks []time.Duration
	for _, voter := range c.Members() {
		clocks = append(clocks, voter.faults.Clock)
	}
	c.clients.SetClocks(clocks...)
}
