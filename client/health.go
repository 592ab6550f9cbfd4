package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"pando/internal/network/urls"
)

// Health is a member's answer to GET /health.
type Health struct {
	Healthy bool
	Reason  string // why it is not, such as "ALARM NOSPACE"; "" if the member does not say
}

// Healthy asks the first endpoint that answers whether it can be expected to carry out writes.
func (c *Client) Healthy(ctx context.Context) (bool, error) {
	h, err := c.Health(ctx)
	return h.Healthy, err
}

// Health is Healthy with the reason.
func (c *Client) Health(ctx context.Context) (Health, error) {
	resp, err := c.do(ctx, request{method: http.MethodGet, path: "/health", final: true})
	if err != nil {
		return Health{}, err
	}
	defer resp.Close()
	body, err := io.ReadAll(resp)
	if err != nil {
		return Health{}, err
	}
	// etcd 2.3 says "true", etcd 3.3 true.
	var answer struct {
		Health json.RawMessage
		Reason string
	}
	if err := json.Unmarshal(body, &answer); err != nil || answer.Health == nil {
		return Health{}, fmt.Errorf("%s/health: not an answer from etcd or Pando: %.100q", urls.WithoutPassword(resp.endpoint), body)
	}
	return Health{strings.Trim(string(answer.Health), `"`) == "true", answer.Reason}, nil
}
