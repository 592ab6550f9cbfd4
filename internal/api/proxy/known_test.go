package proxy

import (
	"strings"
	"testing"
)

// clusterOf returns a cluster whose members are given as NAME=HOST.
func clusterOf(id uint64, members string) *Cluster {
	c := &Cluster{ID: id}
	for member := range strings.FieldsSeq(members) {
		name, host, _ := strings.Cut(member, "=")
		c.PeerURLs = append(c.PeerURLs, "http://"+host)
		c.ClientURLs = append(c.ClientURLs, "http://"+host+":1")
		c.NamedURLs = append(c.NamedURLs, name+"=http://"+host)
	}
	return c
}

// running is the network in which only the members of c respond.
func running(c *Cluster) *cluster {
	all := &cluster{says: map[string]Cluster{}}
	for _, url := range c.PeerURLs {
		all.set(url, c)
	}
	return all
}

// The proxy restarts in each case, so the file has to keep all that it knew.
func TestOnlyARestoreIsFollowed(t *testing.T) {
	const three = "a=1 b=2 c=3"
	for name, c := range map[string]struct {
		before, after string
		followed      bool
	}{
		"a stranger at one address":                  {three, "x=1 y=8 z=9", false},
		"a stranger with a known name elsewhere":     {three, "b=1 a=8 c=9", false},
		"a stranger at a single server's address":    {"a=1", "x=1 y=8 z=9", false},
		"a stranger at two of five addresses":        {three + " d=4 e=5", "x=1 y=2 z=9", false},
		"a restore in place":                         {three, three, true},
		"a restore to one renamed member":            {three, "x=2", true},
		"a restore to two renamed and a new machine": {three, "x=1 y=2 z=9", true},
		"a restore to one old and two new machines":  {three, "a=1 y=8 z=9", true},
		"a restore that grows a single server":       {"a=1", "a=1 y=8 z=9", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, after := t.TempDir(), clusterOf(2, c.after)
			follow(t, dir, running(clusterOf(1, c.before)), "http://1").Close()
			saved := inFile(t, dir)
			p := follow(t, dir, running(after))
			if got := urlsOf(p) != ""; got != c.followed {
				t.Errorf("the new cluster is followed: %t, want %t", got, c.followed)
			}
			if now := inFile(t, dir); !c.followed && now != saved {
				t.Errorf("the file has %s, want it unchanged", now)
			}
		})
	}
}
