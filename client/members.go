package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
)

const membersPath = "/v2/members"

// Member is a member of the cluster.
type Member struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"` // "": it has not been started yet
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
	// Role is "replica" or "standby" for a member that does not vote, and otherwise "".
	Role string `json:"role,omitempty"`
	// Site is the member's --site, or "".
	Site string `json:"site,omitempty"`
}

// Members lists the cluster, by ID.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	list, err := getDocument[struct{ Members []Member }](ctx, c, membersPath)
	return list.Members, err
}

// ClusterID is what the cluster calls itself. It is "" if a gateway responds in the cluster's place.
func (c *Client) ClusterID(ctx context.Context) (string, error) {
	id, err := c.clusterIDAt(ctx, membersPath) // this route needs no rights
	if id != "" {
		return id, nil
	}
	if errors.Is(err, errNoAnswer) { // a second request would only double the wait
		return "", err
	}
	// A gateway may pass on only the keys API. The response about a missing key has the ID too.
	return c.clusterIDAt(ctx, keyPath("/_pando-cluster"))
}

func (c *Client) clusterIDAt(ctx context.Context, path string) (string, error) {
	resp, err := c.do(ctx, request{method: http.MethodGet, path: path})
	if err != nil {
		return "", err
	}
	return resp.Header.Get(identity.ClusterHeader), resp.Close()
}

// Leader is the member that leads. It fails with status 503 during an election.
func (c *Client) Leader(ctx context.Context) (Member, error) {
	return getDocument[Member](ctx, c, membersPath+"/leader")
}

type peerURLs struct {
	PeerURLs []string `json:"peerURLs"`
}

// AddMember makes room for a new member, which is then started with these URLs.
func (c *Client) AddMember(ctx context.Context, urls []string) (Member, error) {
	var m Member
	err := c.document(ctx, http.MethodPost, membersPath, peerURLs{urls}, &m)
	return m, err
}

// UpdateMember gives a member other peer URLs.
func (c *Client) UpdateMember(ctx context.Context, id string, urls []string) error {
	return c.document(ctx, http.MethodPut, membersPath+"/"+url.PathEscape(id), peerURLs{urls}, nil)
}

// RemoveMember removes a member for good.
func (c *Client) RemoveMember(ctx context.Context, id string) error {
	return c.document(ctx, http.MethodDelete, membersPath+"/"+url.PathEscape(id), nil, nil)
}

// Sync adds the URLs that the members advertise, in place of those that it has added before. The client
// stays with the endpoint that answers. It turns to an advertised URL only when that fails, and only if
// the same cluster answers there.
//
// Loopback URLs are left aside unless the list was read from one of them, and http URLs if it was read
// with TLS. If there are only such loopback URLs, as behind a port mapping, advertised has them.
func (c *Client) Sync(ctx context.Context) (advertised []string, err error) {
	resp, err := c.do(ctx, request{method: http.MethodGet, path: membersPath})
	if err != nil {
		return nil, err
	}
	var answer struct{ Members []Member }
	if err := resp.decode(&answer); err != nil {
		return nil, err
	}
	list := identity.List{
		From: resp.endpoint, Cluster: resp.Header.Get(identity.ClusterHeader), Members: len(answer.Members),
	}
	for _, m := range answer.Members {
		list.URLs = append(list.URLs, m.ClientURLs...)
	}
	ask := identity.OverHTTP(&http.Client{CheckRedirect: endpoint.KeepLogin, Transport: c.http.Transport, Timeout: c.cfg.Timeout}, resp.login)
	c.setSpares(list.Spares(ctx, c.Config().Endpoints, ask), resp.login)
	c.answered(resp.endpoint)
	if resp.Header.Get("X-Pando-Catching-Up") != "" { // a write would wait there, and end in doubt
		c.failed(resp.endpoint)
	}
	if len(identity.Usable(list.From, list.URLs)) == 0 {
		return list.URLs, nil
	}
	return nil, nil
}

// setSpares puts spares behind the endpoints that the caller has named.
func (c *Client) setSpares(spares []*identity.Spare, login *url.Userinfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endpoints = slices.DeleteFunc(c.endpoints, func(e string) bool { return c.spares[e].spare != nil })
	c.spares = map[string]target{}
	for _, s := range spares {
		if !slices.Contains(c.endpoints, s.URL) { // SetEndpoints may have come between
			c.endpoints, c.spares[s.URL] = append(c.endpoints, s.URL), target{s.URL, login, s}
		}
	}
}

// getDocument reads the JSON document at a path.
func getDocument[T any](ctx context.Context, c *Client, path string) (value T, err error) {
	err = c.document(ctx, http.MethodGet, path, nil, &value)
	return value, err
}

// document sends one JSON document and reads another. Either may be nil.
func (c *Client) document(ctx context.Context, method, path string, send, receive any) error {
	// The path may end with the name of a user, a role or a member. A server decodes the name before it
	// resolves dots and slashes, so removing the user "../enable" would turn authentication off.
	escaped, _, _ := strings.Cut(path, "?")
	decoded, _ := url.PathUnescape(escaped) // the caller has escaped it
	if decoded != endpoint.CleanKey(decoded) {
		return refuse(fmt.Sprintf(`the name in %q has an empty, "." or ".." element`, decoded))
	}
	r := request{method: method, path: path}
	if send != nil {
		body, err := json.Marshal(send)
		if err != nil {
			return err
		}
		r.body, r.contentType = string(body), jsonType
	}
	return c.exchange(ctx, r, receive)
}

// exchange sends a request, and decodes the answer into receive unless that is nil.
func (c *Client) exchange(ctx context.Context, r request, receive any) error {
	resp, err := c.do(ctx, r)
	if err != nil {
		return err
	}
	return resp.decode(receive)
}

// decode reads an answer into receive unless that is nil, and closes it.
func (r *reply) decode(receive any) error {
	if !succeeded(r.StatusCode) {
		return readError(r)
	}
	defer r.Close()
	if receive == nil {
		return nil
	}
	return r.inDoubt(endpoint.DecodeJSON(r.Request.Context(), r.Body, receive))
}
