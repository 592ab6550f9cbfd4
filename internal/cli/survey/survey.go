// Package survey finds out through the client ports how a cluster is. It needs no quorum.
package survey

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"pando/client"
	"pando/internal/cluster/status/overview"
	"pando/internal/endpoint"
	"pando/internal/endpoint/identity"
)

// serverPatience is the longest time that a server waits for other members before it responds.
const serverPatience = 5 * time.Second

type surveyor struct {
	cfg  client.Config
	http *http.Client
}

// Take returns the overview of the web page, from the first endpoint that has it. etcd and a Pando
// with --ui off have none. Take then asks each member, learns less, and leaves Self empty.
func Take(ctx context.Context, cfg client.Config) (*overview.Cluster, error) {
	s := surveyor{cfg, endpoint.NewClient(endpoint.Options{TLS: cfg.TLS, Timeout: cfg.Timeout + serverPatience})}
	failed := &client.UnavailableError{}
	var pageless []string
	for _, at := range cfg.Endpoints {
		var c overview.Cluster
		answer, err := s.get(ctx, at+"/ui/cluster.json")
		switch {
		case err != nil:
			failed.Failures = append(failed.Failures, err)
		case answer.Code == http.StatusNotFound:
			pageless = append(pageless, at)
		case json.Unmarshal(answer.Body, &c) != nil || c.Self == "":
			failed.Failures = append(failed.Failures, fmt.Errorf("%s: %s: %.200q", at, answer.Status, answer.Body))
		default:
			return &c, nil
		}
	}
	for _, at := range pageless {
		c, err := s.askMembers(ctx, at)
		if err == nil {
			return c, context.Cause(ctx)
		}
		failed.Failures = append(failed.Failures, err)
	}
	return nil, failed
}

// get reads a public route. It logs in only if a reverse proxy demands that.
func (s surveyor) get(ctx context.Context, target string) (endpoint.Answer, error) {
	return identity.Get(ctx, s.http, target, url.UserPassword(s.cfg.Username, s.cfg.Password))
}
