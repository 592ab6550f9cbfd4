package session

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/network/endpoint/identity"
)

// Roster is the member list, for commands that ask each member.
type Roster struct {
	Members []client.Member // as the first endpoint of cfg lists them
	cfg     client.Config
	given   []string        // all endpoints that the user gave
	origin  identity.Server // who answers at the endpoint of cfg
	ask     identity.Ask
}

// ReadRoster asks for the members, which works without a leader.
func ReadRoster(ctx context.Context, c *client.Client) (r Roster, err error) {
	if r.Members, err = c.Members(ctx); err != nil {
		return r, err
	}
	r.cfg = c.Config()
	r.given, r.cfg.Endpoints = r.cfg.Endpoints, c.Endpoints()[:1]
	if u, err := url.Parse(r.cfg.Endpoints[0]); err == nil && u.User != nil {
		r.cfg.Username = u.User.Username()
		r.cfg.Password, _ = u.User.Password()
	}
	r.ask = v3conn.Identify(r.cfg)
	r.origin, err = r.ask(ctx, r.cfg.Endpoints[0])
	return r, err
}

// at returns a client of one endpoint.
func (r Roster) at(endpoint string) (*client.Client, error) {
	r.cfg.Endpoints = []string{endpoint}
	return client.New(r.cfg)
}

// Reach returns a client of a URL at which the member itself answers. A password that the user
// gave for an https endpoint goes to no advertised http URL.
func (r Roster) Reach(ctx context.Context, m client.Member) (*client.Client, error) {
	urls := m.ClientURLs
	if r.cfg.Username != "" && strings.HasPrefix(r.cfg.Endpoints[0], "https:") {
		urls = slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return strings.HasPrefix(u, "http:") })
	}
	endpoint, err := r.ask.Locate(ctx, urls, r.given, r.origin.Peer(m.ID))
	if err != nil && len(urls) < len(m.ClientURLs) {
		return nil, errors.New("the password is not sent to a URL without TLS, unless --endpoints names that URL")
	}
	if err != nil {
		return nil, err
	}
	return r.at(endpoint)
}

// Health asks a member at one of its URLs. The answer of another server there does not count.
func (r Roster) Health(ctx context.Context, m client.Member, url string) (client.Health, error) {
	if err := r.ask.Confirm(ctx, url, r.origin.Peer(m.ID)); err != nil {
		return client.Health{}, err
	}
	c, err := r.at(url)
	if err != nil {
		return client.Health{}, err
	}
	return askHealth(ctx, c)
}

// HealthAt asks the server at one URL whether it is healthy.
func (s *Session) HealthAt(ctx context.Context, url string) (client.Health, error) {
	c, err := s.clientOf([]string{url})
	if err != nil {
		return client.Health{}, err
	}
	return askHealth(ctx, c)
}

// askHealth asks the client of a single endpoint. After an outage, the error is that endpoint's own.
func askHealth(ctx context.Context, c *client.Client) (client.Health, error) {
	h, err := c.Health(ctx)
	if none, ok := errors.AsType[*client.UnavailableError](err); ok && len(none.Failures) == 1 {
		return h, none.Failures[0]
	}
	return h, err
}
