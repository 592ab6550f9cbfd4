package virtual

// clientsIP is the address from which the test's clients dial.
const clientsIP = "127.0.0.1"

// hang makes members silent towards their peers and their clients. No connection is closed.
func (c *cluster) hang(members ...*member) {
	for _, m := range members {
		c.isolate(m)
		c.network.Cut(clientsIP, m.ip)
		c.network.Cut(m.ip, clientsIP)
	}
}

// resume ends hang, and all other faults.
func (c *cluster) resume() {
	for _, m := range c.members {
		c.network.Heal(clientsIP, m.ip)
		c.network.Heal(m.ip, clientsIP)
	}
	c.heal(c.members...)
}

// hangAWhile lets members of a working cluster hang for the default TTL of a lock.
func (c *cluster) hangAWhile(members ...*member) {
	c.pass(3)
	c.hang(members...)
	c.pass(10)
	c.resume()
}
