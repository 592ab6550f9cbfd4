package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"
)

const (
	accessPath = "/v2/access"
	// accessPatience is how long a member may take to read all users and roles.
	accessPatience = 20 * time.Second
)

// ErrNoAccessRoute says that no endpoint serves /v2/access.
var ErrNoAccessRoute = errors.New("this needs a member that runs Pando 1.14 or later: etcd and earlier releases lack /v2/access")

// Access decodes the response to a GET of /v2/access, which docs/reference/access.md describes. It
// needs a root of either API.
func (c *Client) Access(ctx context.Context, query url.Values, into any) error {
	return c.askAccess(ctx, request{method: http.MethodGet, query: query, patience: accessPatience}, into)
}

// ImportAccess sends a file of users and roles in JSON to /v2/access, and decodes the response. Each
// change takes a write, so only ctx limits the time.
func (c *Client) ImportAccess(ctx context.Context, query url.Values, file []byte, into any) error {
	r := request{method: http.MethodPut, query: query, body: string(file), contentType: "application/json", watch: true}
	r.reads = query.Get("dryRun") == "true"
	return c.askAccess(ctx, r, into)
}

func (c *Client) askAccess(ctx context.Context, r request, into any) error {
	r.path, r.recent = accessPath, true
	err := c.exchange(ctx, r, into)
	refused, ok := errors.AsType[*Error](err)
	if ok && IsRefusal(err) && refused.Status == http.StatusNotFound {
		return ErrNoAccessRoute
	}
	return err
}
