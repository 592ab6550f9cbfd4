//go:build long

package sites

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/config"
	"pando/test/harness/cluster"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The sites a and b are near each other, and c is far from both.
const (
	near = 2 * time.Millisecond
	far  = 80 * time.Millisecond
)

// rig is a cluster whose members are at sites.
type rig struct {
	*cluster.Cluster
	t       *testing.T
	site    map[*cluster.Member]string
	clients map[*cluster.Member]*client.Client
}

// newRig prepares one member for each letter of sites.
func newRig(t *testing.T, sites string, o cluster.Options) *rig {
	o.Size = len(sites)
	r := &rig{
		Cluster: cluster.New(t, o), t: t, site: map[*cluster.Member]string{},
		clients: map[*cluster.Member]*client.Client{},
	}
	for i, m := range r.Members() {
		r.site[m] = sites[i : i+1]
		m.Args = []string{"--site", r.site[m]}
	}
	r.reconnect()
	return r
}

// reconnect ends all cuts, and sets the delays between the sites.
func (r *rig) reconnect() {
	r.Heal()
	for from, here := range r.site {
		for to, there := range r.site {
			switch {
			case here == there:
			case here == "c" || there == "c":
				r.Delay(from, to, far)
			default:
				r.Delay(from, to, near)
			}
		}
	}
}

// at returns the members of some sites.
func (r *rig) at(sites string) []*cluster.Member {
	return slices.DeleteFunc(r.Members(), func(m *cluster.Member) bool { return !strings.Contains(sites, r.site[m]) })
}

func (r *rig) launch(members ...*cluster.Member) {
	for _, m := range members {
		m.Launch()
	}
}

// enroll starts a self-managed member with --init, or with a token of the first member.
func (r *rig) enroll(m *cluster.Member) {
	first, flag := r.Members()[0], "--init"
	if m != first {
		flag = "--join=" + strings.TrimSpace(server.Pando(r.t, "token", "--data-dir", first.Dir))
	}
	m.Args = append(m.Args, flag)
	m.Launch()
	m.AwaitLog("published")
	root := managed.TLS(r.t, filepath.Join(m.Dir, config.CertificateDir), "root")
	c, err := client.New(client.Config{Endpoints: []string{m.Endpoint}, TLS: root, Timeout: cluster.Request})
	must.Succeed(r.t, err)
	r.clients[m] = c
}

// awaitVoters waits until a self-managed member lists voters at one of the given sets of sites.
func (r *rig) awaitVoters(m *cluster.Member, sets ...string) {
	r.t.Helper()
	r.Await(fmt.Sprint("voters at ", sets), server.Patience, func() error {
		listed, err := r.clients[m].Members(r.t.Context())
		var sites []string
		for _, l := range listed {
			if l.Role == "" {
				sites = append(sites, l.Site)
			}
		}
		slices.Sort(sites)
		if !slices.Contains(sets, strings.Join(sites, "")) {
			return fmt.Errorf("they are at %v (%v)", sites, err)
		}
		return nil
	})
}

// awaitWrite returns how long it takes until a self-managed member has taken a write.
func (r *rig) awaitWrite(m *cluster.Member) time.Duration {
	r.t.Helper()
	return r.Await("a write at "+m.Name, server.Patience, func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), 2*cluster.Election)
		defer cancel()
		_, err := r.clients[m].Set(ctx, "/k", "v", client.SetOptions{})
		return err
	})
}

// awaitLeaderAt returns how long it takes until all running members follow a member of some sites.
func (r *rig) awaitLeaderAt(sites string) time.Duration {
	r.t.Helper()
	began := time.Now()
	running := slices.DeleteFunc(r.Members(), func(m *cluster.Member) bool { return !m.Running() })
	r.Await("a leader at "+sites, server.Patience, func() error {
		if leader := r.AwaitLeader(running...); !slices.Contains(r.at(sites), leader) {
			return fmt.Errorf("%s leads", leader.Name)
		}
		return nil
	})
	return time.Since(began)
}
