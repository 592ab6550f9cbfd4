package virtual

import (
	"bytes"
	"errors"
	"fmt"
	"time"
)

// write tries to set a new key.
func (m *member) write() error {
	key := fmt.Sprint("/kept/", time.Now().UnixMilli())
	_, err := m.ask("PUT", "/v2/keys"+key+"?value=1", "", `"action":"set"`)
	if err == nil {
		m.c.written = append(m.c.written, key)
	}
	return err
}

// heal starts a majority, opens the ways within it, and leaves all other faults.
func (c *cluster) heal(majority ...*member) {
	c.note("heal", majority)
	for _, m := range majority {
		for _, other := range majority {
			c.network.Heal(m.ip, other.ip)
		}
		m.start()
	}
}

// recover is heal where no other member can lead. Each sound member of the majority then has to take
// a write, and to publish its record.
func (c *cluster) recover(majority ...*member) {
	c.t.Helper()
	c.heal(majority...)
	for _, m := range sound(majority) {
		c.await("a write at "+m.name, m.write)
		m.insist("GET", "/v2/members", "", m.clientURL())
	}
}

// setTimers writes a key with a TTL, and grants a lease. Nobody renews them.
func (m *member) setTimers() {
	m.insist("PUT", "/v2/keys/brief?value=1&ttl=5", "", `"action":"set"`)
	if !m.c.tight {
		m.insist("POST", "/v3/lease/grant", `{"TTL":5}`, `"ID"`)
	}
}

// awaitProgress is the liveness check: some sound member takes a write, and has seen the timers end.
// It need not be a healed one, because the leader may be outside the healed majority.
func (c *cluster) awaitProgress() {
	c.t.Helper()
	c.await("progress", func() (failures error) {
		for _, m := range sound(c.members) {
			err := m.progress()
			if err == nil {
				return nil
			}
			failures = errors.Join(failures, fmt.Errorf("%v: %w", m, err))
		}
		return failures
	})
}

func (m *member) progress() error {
	if err := m.write(); err != nil {
		return err
	}
	if _, err := m.ask("GET", "/v2/keys/brief", "", "Key not found"); err != nil || m.c.tight {
		return err
	}
	text, err := m.ask("POST", "/v3/lease/leases", "{}", "header")
	if bytes.Contains(text, []byte(`"ID"`)) {
		return fmt.Errorf("a lease is left: %s", text)
	}
	return err
}

// compare heals everything. All sound members then have the same keys, and each acknowledged one.
func (c *cluster) compare() {
	c.t.Helper()
	c.recover(c.members...)
	var first []byte
	c.await("equal trees", func() error { // a write whose client has left may still arrive
		for i, m := range sound(c.members) {
			tree := m.insist("GET", "/v2/keys/kept?quorum=true&sorted=true", "", "nodes")
			if i == 0 {
				first = tree
			} else if !bytes.Equal(tree, first) {
				return fmt.Errorf("%v has %s, and another member %s", m, tree, first)
			}
		}
		return nil
	})
	for _, key := range c.written {
		if !bytes.Contains(first, []byte(key)) {
			c.t.Errorf("the acknowledged key %s is lost", key)
		}
	}
}
