// Package identity tells who answers at a URL that a member advertises.
//
// Such a URL is a claim from the member's point of view. For a client it may lead to the client's own
// machine, to a member that has got the address since, or to another cluster. So it is sent nothing
// but the question who is there, until the right server has answered.
//
// Equal IDs prove little: they are made from the peer URLs, so all servers with default settings have
// the same. The time of their start tells them apart.
package identity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"pando/internal/network/endpoint"
)

// Server is who has answered. A field is "" if it is not known.
type Server struct {
	Cluster, Member string // in hexadecimal, as the v2 API has them
	Started         string // when the process began, in its own words
}

// ErrOther is part of the error of a URL at which the wrong server answers.
var ErrOther = errors.New("another server answers there")

// Check fails with ErrOther if got differs from s in anything that is known of both.
func (s Server) Check(got Server) error {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	switch {
	case differ(s.Cluster, got.Cluster):
		return fmt.Errorf("%w: it belongs to cluster %s, not to %s", ErrOther, got.Cluster, s.Cluster)
	case differ(s.Member, got.Member):
		return fmt.Errorf("%w: member %s", ErrOther, got.Member)
	case differ(s.Started, got.Started):
		return fmt.Errorf("%w: it has the same IDs, but was started at another time", ErrOther)
	}
	return nil
}

// Peer is what is known of a member of s's cluster, which may be s itself.
func (s Server) Peer(id string) Server {
	if id == s.Member {
		return s
	}
	return Server{Cluster: s.Cluster, Member: id}
}

// Ask finds out who answers at an endpoint. It needs no leader, and fails only if nobody answers.
type Ask func(ctx context.Context, endpoint string) (Server, error)

// Confirm fails if nobody answers at an endpoint, or another server than want.
func (ask Ask) Confirm(ctx context.Context, endpoint string, want Server) error {
	got, err := ask(ctx, endpoint)
	if err != nil {
		return err
	}
	return want.Check(got)
}

// Find returns the first of the endpoints that Confirm accepts, or the failure of the first one.
func (ask Ask) Find(ctx context.Context, endpoints []string, want Server) (string, error) {
	failure := errors.New("it has no client URL")
	for i, endpoint := range endpoints {
		if err := ask.Confirm(ctx, endpoint, want); err == nil {
			return endpoint, nil
		} else if i == 0 {
			failure = fmt.Errorf("%s: %w", endpoint, err)
		}
	}
	return "", failure
}

// Locate is Find for a member's advertised URLs. If none leads to the member, as behind a mapped port,
// Locate also tries the endpoints that the user gave. Such an endpoint has to name the member's ID.
func (ask Ask) Locate(ctx context.Context, advertised, given []string, want Server) (string, error) {
	found, failure := ask.Find(ctx, advertised, want)
	if failure == nil {
		return found, nil
	}
	for _, endpoint := range given {
		if slices.Contains(advertised, endpoint) {
			continue
		}
		got, err := ask(ctx, endpoint)
		if err == nil && got.Member == want.Member && want.Check(got) == nil {
			return endpoint, nil
		}
	}
	return "", failure
}

// ClusterHeader names the cluster in answers of the v2 API.
const ClusterHeader = "X-Etcd-Cluster-Id"

// OverHTTP asks with the routes of the v2 API that are open to all. login may be nil. It is sent only
// to a reverse proxy that demands it: no server does so for these routes. An endpoint with its own
// login gets no other.
func OverHTTP(c *http.Client, login *url.Userinfo) Ask {
	return func(ctx context.Context, endpoint string) (Server, error) {
		members, err := Get(ctx, c, endpoint+"/v2/members", login)
		if err != nil {
			return Server{}, err
		}
		stats, err := Get(ctx, c, endpoint+"/v2/stats/self", login)
		var self struct{ ID, StartTime string }
		_ = json.Unmarshal(stats.Body, &self) // any other answer leaves both unknown
		return Server{members.Header.Get(ClusterHeader), self.ID, self.StartTime}, err
	}
}

// Get reads a public route, and sends the login only after a 401.
func Get(ctx context.Context, c *http.Client, target string, login *url.Userinfo) (endpoint.Answer, error) {
	u, err := url.Parse(target)
	if err != nil {
		return endpoint.Answer{}, err
	}
	answer, err := endpoint.Call(ctx, c, http.MethodGet, target, nil)
	if answer.Code != http.StatusUnauthorized || u.User != nil || login.Username() == "" {
		return answer, err
	}
	u.User = login
	return endpoint.Call(ctx, c, http.MethodGet, u.String(), nil)
}
