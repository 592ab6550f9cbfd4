package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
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
}

// Members lists the cluster, by ID.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	var list struct {
		Members []Member `json:"members"`
	}
	err := c.document(ctx, http.MethodGet, membersPath, nil, &list)
	return list.Members, err
}

// ClusterID is what the cluster calls itself.
func (c *Client) ClusterID(ctx context.Context) (string, error) {
	resp, err := c.do(ctx, request{method: http.MethodGet, path: membersPath})
	if err != nil {
		return "", err
	}
	return resp.Header.Get("X-Etcd-Cluster-Id"), resp.Close()
}

// Leader is the member that leads. It fails with status 503 during an election.
func (c *Client) Leader(ctx context.Context) (Member, error) {
	var m Member
	err := c.document(ctx, http.MethodGet, membersPath+"/leader", nil, &m)
	return m, err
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

// Sync replaces the endpoints by the URLs that the members advertise. If none of these answers and one of
// those before did, as behind a port mapping, the old ones stay, and advertised is what was left aside.
func (c *Client) Sync(ctx context.Context) (advertised []string, err error) {
	members, err := c.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		advertised = append(advertised, m.ClientURLs...)
	}
	if len(advertised) == 0 {
		return nil, nil
	}
	known := c.Endpoints()
	if err := c.SetEndpoints(advertised); err != nil {
		return advertised, nil
	}
	for _, endpoint := range c.Endpoints() {
		if endpoint == known[0] { // which has just answered
			c.answered(endpoint)
			return nil, nil
		}
	}
	var version json.RawMessage
	if err := c.document(ctx, http.MethodGet, "/version", nil, &version); err != nil {
		return advertised, c.SetEndpoints(known)
	}
	return nil, nil
}

// document sends one JSON document and reads another. Either may be nil.
func (c *Client) document(ctx context.Context, method, path string, send, receive any) error {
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
	if !succeeded(resp.StatusCode) {
		return readError(resp)
	}
	defer resp.Close()
	if receive == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(receive)
}
