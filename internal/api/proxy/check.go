package proxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"pando/internal/network/endpoint/identity"
)

const (
	// checkTimeout is how long a member may take to answer the proxy's question.
	checkTimeout = 2 * time.Second
	// leaderlessFor is how long a member has to fail the question before the proxy looks for another
	// member. An election is shorter.
	leaderlessFor = 5 * time.Second
)

// finding is the result of the proxy's question. The zero value admits an endpoint, which may have
// v2 off or serve only gRPC.
type finding struct {
	at      time.Time
	other   error     // says which other cluster has answered
	silent  bool      // no answer came in time
	well    bool      // an answer came, and showed nothing wrong
	failing time.Time // since when each answer has been a failure, or zero
}

func (f finding) leaderless() bool {
	return !f.failing.IsZero() && f.at.Sub(f.failing) >= leaderlessFor
}

// check asks an endpoint who leads, unless it has just been asked. The question needs no login, and
// writes nothing to the member's log.
func (p *Proxy) check(e *upstream) finding {
	if !p.cfg.CheckCluster {
		return finding{}
	}
	e.asking.Lock()
	defer e.asking.Unlock()
	if time.Since(e.found.at) >= identity.Lifetime {
		e.found = p.askForLeader(e.text, e.found)
	}
	return e.found
}

func (p *Proxy) askForLeader(url string, last finding) finding {
	ctx, cancel := context.WithTimeout(p.life, checkTimeout) // the answer is for other requests too
	defer cancel()
	answer, err := identity.Get(ctx, &http.Client{Transport: p.transport}, url+"/v2/members/leader", nil)
	if err != nil {
		return finding{at: time.Now(), other: last.other, silent: os.IsTimeout(err)}
	}
	want := identity.Server{Cluster: strconv.FormatUint(p.cluster.Load(), 16)}
	got := identity.Server{Cluster: answer.Header.Get(identity.ClusterHeader)}
	f := finding{at: time.Now(), other: want.Check(got)}
	noMember := answer.Code == http.StatusOK && got.Cluster == "" // some web servers accept any request
	if answer.Code >= http.StatusInternalServerError || noMember {
		f.failing = cmp.Or(last.failing, f.at)
	} else {
		f.well = f.other == nil
	}
	return f
}

// seekLeader moves on from a first member that has long had no leader, if another member answers
// better. Only the refresher calls it, so that no read waits for the search.
func (p *Proxy) seekLeader(order *endpoints) {
	all := order.available()
	if len(all) == 0 || !p.check(all[0]).leaderless() {
		return
	}
	better := slices.IndexFunc(all, func(e *upstream) bool { return p.check(e).well })
	for _, e := range all[:max(better, 0)] {
		p.leave(order, e, "it names no leader")
	}
}

// askPeer reads a member list. If all its peer URLs are loopback URLs of another machine, a server on
// this one may have the same URLs and so the same ID. No loopback URL is taken from such a list.
func (p *Proxy) askPeer(ctx context.Context, url string) (Cluster, error) {
	c, err := p.cfg.Ask(ctx, url)
	if err != nil || len(c.PeerURLs) == 0 {
		return c, err
	}
	if c.PeerURLs = identity.Usable(url, c.PeerURLs); len(c.PeerURLs) > 0 {
		return c, nil
	}
	c.PeerURLs, c.ClientURLs = []string{url}, identity.Usable(url, c.ClientURLs)
	if len(c.ClientURLs) == 0 {
		return c, errors.New(url + " advertises only loopback URLs: give it --advertise-client-urls with its address")
	}
	return c, nil
}
