package proxy

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"

	"pando/internal/endpoint/identity"
)

// checkTimeout is how long a member may take to say who it is.
const checkTimeout = 2 * time.Second

// check is what was found out last about who answers at an endpoint.
type check struct {
	mu    sync.Mutex // held while the endpoint is asked
	at    time.Time
	other error // says which other cluster has answered, or is nil
}

// checkCluster fails if another cluster answers at an endpoint. One that does not say is admitted, because it
// may serve gRPC alone.
func (p *Proxy) checkCluster(e *endpoint) error {
	if !p.cfg.CheckCluster {
		return nil
	}
	e.check.mu.Lock()
	defer e.check.mu.Unlock()
	if time.Since(e.check.at) < identity.Lifetime {
		return e.check.other
	}
	ctx, cancel := context.WithTimeout(p.life, checkTimeout) // the answer is for other requests too
	defer cancel()
	want := identity.Server{Cluster: strconv.FormatUint(p.cluster.Load(), 16)}
	err := identity.OverHTTP(&http.Client{Transport: p.transport}, nil).Confirm(ctx, e.text, want)
	if e.check.at = time.Now(); err == nil || errors.Is(err, identity.ErrOther) {
		e.check.other = err
	}
	return e.check.other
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
