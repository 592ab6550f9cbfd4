// Package survey reads a cluster's state through the client ports. It needs no quorum. It asks every
// endpoint and every member, because any single member may be cut off.
package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/client"
	"pando/config"
	"pando/internal/cli/v3conn"
	"pando/internal/cluster/status/overview"
	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
	"pando/internal/network/peer"
)

// extraTime is added to the client's timeout, because a server waits for the other members.
const extraTime = 2 * time.Second

type surveyor struct {
	cfg  client.Config
	http *http.Client
	// claimed has the members that are visited already, as identity.Server without a start time.
	claimed sync.Map
	// ended returns why the caller's context has ended, or nil.
	ended func() error
}

// visit is what one URL has said.
type visit struct {
	url string
	err error // why the URL is of no use
	// who is the server that responds at the URL. If an advertised URL fails, the field names the member
	// that should have responded.
	who     identity.Server
	members []overview.Member // as the server lists them
	report
	cutShort   error    // the caller's context ended before the report was complete
	advertised []*visit // of an endpoint: the visits to its members
}

// Take returns the overview of the member that knows best, completed by what the others say. etcd and
// some gateways serve no overview. Take then learns less, and leaves Self empty. The end of ctx is
// no error once the endpoints have responded, because a firewall may hide the advertised URLs.
// With noSync, Take tries those URLs only if an endpoint has no overview.
func Take(ctx context.Context, cfg client.Config, noSync bool) (*overview.Cluster, error) {
	transport := endpoint.NewTransport(endpoint.Options{TLS: cfg.TLS})
	defer transport.CloseIdleConnections()
	s := &surveyor{cfg: cfg, http: &http.Client{Transport: transport, CheckRedirect: endpoint.KeepLogin}}
	s.ended = func() error { return context.Cause(ctx) }
	limited, cancel := within(ctx, cfg.Timeout+extraTime)
	defer cancel()
	given := peer.Each(cfg.Endpoints, func(at string) *visit { return s.visitEndpoint(limited, at, noSync) })
	working := slices.DeleteFunc(slices.Clone(given), func(v *visit) bool { return v.err != nil })
	if len(working) == 0 {
		failed := &client.UnavailableError{}
		for _, v := range given {
			if _, named := errors.AsType[*url.Error](v.err); !named {
				v.err = fmt.Errorf("%s: %w", config.Redacted(v.url), v.err)
			}
			failed.Failures = append(failed.Failures, v.err)
		}
		return nil, failed
	}
	if slices.Equal(cfg.Endpoints, client.DefaultEndpoints) { // a server need not listen on both
		given = working
	}
	for _, v := range given {
		if v.cutShort != nil {
			return nil, v.cutShort
		}
	}
	cluster := merge(working[0], given)
	cluster.EndpointsOnly = noSync && cluster.Self != ""
	return cluster, nil
}

func within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %v", limit))
}

// visitEndpoint visits the members while the endpoint still prepares its overview. So the waits for a
// frozen member do not add up.
func (s *surveyor) visitEndpoint(ctx context.Context, at string, noSync bool) *visit {
	v := &visit{url: at}
	var examining sync.WaitGroup
	examining.Go(func() {
		v.report = s.examine(ctx, at)
		v.cutShort = s.ended()
	})
	v.who, v.err = s.identify(ctx, at)
	if v.err == nil {
		v.members, v.err = s.list(ctx, at)
	}
	if v.err != nil { // the list may need a login or a leader, but the overview does not
		examining.Wait()
		if v.view == nil {
			return v
		}
		v.members, v.who.Member, v.err = v.view.Members, v.view.Self, nil
	}
	if noSync {
		examining.Wait()
		if v.view != nil {
			return v
		}
	}
	if ctx.Err() == nil {
		visits := peer.Each(v.members, func(m overview.Member) *visit { return s.visitMember(ctx, m, v.who.Peer(m.ID)) })
		v.advertised = slices.DeleteFunc(visits, func(v *visit) bool { return v == nil })
	}
	examining.Wait()
	return v
}

// visitMember returns nil if the member has no URL, or is visited for another endpoint.
func (s *surveyor) visitMember(ctx context.Context, m overview.Member, want identity.Server) *visit {
	if len(m.ClientURLs) == 0 {
		return nil
	}
	if _, taken := s.claimed.LoadOrStore(identity.Server{Cluster: want.Cluster, Member: m.ID}, true); taken {
		return nil
	}
	brief, cancel := within(ctx, s.cfg.Timeout) // a server says who it is without waiting for others
	defer cancel()
	at, err := identity.Ask(s.identify).Find(brief, m.ClientURLs, want)
	v := &visit{url: cmp.Or(at, m.ClientURLs[0]), who: want, err: errors.Unwrap(err)}
	if err == nil {
		v.report = s.examine(ctx, at)
		v.members, _ = s.list(ctx, at) // without a list, the member contradicts nobody
		v.err = s.ended()              // half a report would look like a sick member
	}
	return v
}

// identify fails unless the server responds with a member's identity.
func (s *surveyor) identify(ctx context.Context, at string) (identity.Server, error) {
	version, err := s.get(ctx, at+"/version") // which even a starting member serves
	if err == nil && version.Code >= http.StatusBadRequest && version.Code != http.StatusNotFound {
		err = fmt.Errorf("%s: %.200s", version.Status, strings.Join(strings.Fields(string(version.Body)), " "))
	}
	if err != nil {
		return identity.Server{}, err
	}
	who, err := identity.OverHTTP(s.http, s.login())(ctx, at)
	if err == nil && who.Member == "" {
		who, err = v3conn.Identify(s.cfg)(ctx, at)
	}
	if err == nil && who.Member == "" {
		err = errors.New("the server there does not respond like a member")
	}
	return who, err
}

// get reads a public route. It logs in only if a reverse proxy demands that.
func (s *surveyor) get(ctx context.Context, target string) (endpoint.Answer, error) {
	return identity.Get(ctx, s.http, target, s.login())
}

func (s *surveyor) login() *url.Userinfo { return url.UserPassword(s.cfg.Username, s.cfg.Password) }
