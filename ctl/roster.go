package ctl

import (
	"context"
	"net/url"
	"slices"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/endpoint/identity"
)

// roster is the member list, for commands that ask each member.
type roster struct {
	members []client.Member
	cfg     client.Config   // its first endpoint gave the list
	origin  identity.Server // who answers there
	ask     identity.Ask
}

// readRoster needs no leader.
func readRoster(ctx context.Context, c *client.Client) (r roster, err error) {
	if r.members, err = c.Members(ctx); err != nil {
		return r, err
	}
	r.cfg = c.Config()
	r.cfg.Endpoints = c.Endpoints()[:1]
	if u, err := url.Parse(r.cfg.Endpoints[0]); err == nil && u.User != nil {
		r.cfg.Username = u.User.Username()
		r.cfg.Password, _ = u.User.Password()
	}
	r.ask = v3conn.Identify(r.cfg)
	r.origin, err = r.ask(ctx, r.cfg.Endpoints[0])
	return r, err
}

// at returns a client of one endpoint.
func (r roster) at(endpoint string) (*client.Client, error) {
	r.cfg.Endpoints = []string{endpoint}
	return client.New(r.cfg)
}

// reach returns a client of a URL at which the member itself answers.
func (r roster) reach(ctx context.Context, m client.Member) (*client.Client, error) {
	urls := m.ClientURLs
	if m.ID == r.origin.Member { // behind a mapped port this is the only way
		urls = slices.Concat(urls, r.cfg.Endpoints)
	}
	endpoint, err := r.ask.Find(ctx, urls, r.origin.Peer(m.ID))
	if err != nil {
		return nil, err
	}
	return r.at(endpoint)
}
