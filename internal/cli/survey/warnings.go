package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"pando/client"
	"pando/internal/cluster/status/overview"
	"pando/internal/monitoring/audit"
	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
	"pando/internal/network/peer"
)

// These errors complete a sentence that begins with a member's name.
var (
	errOnlyRoot = errors.New("lets only root read its records")
	errNoList   = errors.New("gave no list")
)

// collector reads the warnings of a cluster that has been surveyed.
type collector struct {
	surveyor
	cluster   *overview.Cluster
	endpoints []string // that have led to the cluster
	since     string
}

// LimitWarnings returns the context for Warnings and QuoteWarnings. All their requests share one time
// limit, so that the waits for several routes to a member do not add up.
func LimitWarnings(ctx context.Context, cfg client.Config) (context.Context, context.CancelFunc) {
	return within(ctx, cfg.Timeout+extraTime)
}

// Warnings returns the recent warnings of the members that Take has found. It asks no member that was
// silent then. Every failure becomes a gap.
func Warnings(ctx context.Context, cfg client.Config, cluster *overview.Cluster, since string) audit.Warnings {
	if ctx.Err() != nil {
		return audit.MergeWarnings(audit.Warnings{Gaps: []audit.Gap{{Message: "no time was left to read the members' warnings"}}})
	}
	transport := endpoint.NewTransport(endpoint.Options{TLS: cfg.TLS})
	defer transport.CloseIdleConnections()
	c := &collector{cluster: cluster, since: since}
	c.cfg, c.http = cfg, &http.Client{Transport: transport, CheckRedirect: endpoint.KeepLogin}
	c.endpoints = slices.DeleteFunc(slices.Clone(cfg.Endpoints), c.hasFailed)
	if !c.mayAsk(ctx) {
		const hint = "root also sees the members' recent warnings: add --username root"
		return audit.MergeWarnings(audit.Warnings{Gaps: []audit.Gap{{Message: hint}}})
	}
	return audit.MergeWarnings(peer.Each(cluster.Members, func(m overview.Member) audit.Warnings {
		return c.collect(ctx, m)
	})...)
}

func (c *collector) hasFailed(at string) bool {
	return slices.ContainsFunc(c.cluster.BadEndpoints, func(e overview.BadEndpoint) bool { return e.URL == at })
}

// mayAsk is false if there are passwords and the user has no credentials, because the members would
// record a refusal.
func (c *collector) mayAsk(ctx context.Context) bool {
	var v2 struct{ Enabled bool }
	if c.cluster.Self == "" { // no overview tells whether there are passwords
		for _, at := range c.endpoints {
			c.read(ctx, at+"/v2/auth/enable", &v2)
		}
	}
	tls := c.cfg.TLS
	certified := tls != nil && (len(tls.Certificates) > 0 || tls.GetClientCertificate != nil)
	named := c.cfg.Username != "" || slices.ContainsFunc(c.endpoints, hasLogin)
	return certified || named || (!c.cluster.Passwords && !v2.Enabled)
}

// hasLogin reports whether an endpoint has its own login, which must go to no other URL.
func hasLogin(at string) bool {
	u, err := url.Parse(at)
	return err == nil && u.User != nil
}

// collect asks a member at its own client port, where it responds even if it is cut off from its peers.
// If that fails, an endpoint passes the question on.
func (c *collector) collect(ctx context.Context, m overview.Member) audit.Warnings {
	var reason error
	for _, at := range c.routesTo(ctx, m) {
		list, err := c.fetch(ctx, at, m.ID)
		if err == nil && len(list.Gaps) == 0 {
			return list
		}
		reason = cmp.Or(reason, err)
		if errors.Is(err, errOnlyRoot) {
			break
		}
	}
	gap := audit.MissingWarnings(cmp.Or(m.Name, m.ID), cmp.Or(reason, errNoList))
	return audit.Warnings{Gaps: []audit.Gap{gap}}
}

// routesTo returns the URLs at which to ask for a member's warnings, best first.
func (c *collector) routesTo(ctx context.Context, m overview.Member) []string {
	if m.Status == nil {
		return nil
	}
	if c.cluster.EndpointsOnly || slices.ContainsFunc(c.endpoints, hasLogin) || slices.ContainsFunc(m.ClientURLs, c.hasFailed) {
		return c.endpoints
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	own, err := identity.Ask(c.identify).Find(ctx, m.ClientURLs, identity.Server{Member: m.ID})
	if err != nil {
		return c.endpoints
	}
	return slices.Compact(append([]string{own}, c.endpoints...))
}

// fetch sends the login at once, because a first attempt without it would be recorded as a refusal.
func (c *collector) fetch(ctx context.Context, at, member string) (list audit.Warnings, _ error) {
	target, err := url.Parse(at + "/v2/top?" + url.Values{"recent": {c.since}, "member": {member}}.Encode())
	if err != nil {
		return list, audit.ErrSilent
	}
	if target.User == nil && c.cfg.Username != "" {
		target.User = c.login()
	}
	answer, err := endpoint.Call(ctx, c.http, http.MethodGet, target.String(), nil)
	_ = json.Unmarshal(answer.Body, &list) // any other document leaves Recent nil
	switch {
	case err != nil:
		return list, audit.ErrSilent
	case answer.Code == http.StatusUnauthorized || answer.Code == http.StatusForbidden:
		return list, errOnlyRoot
	case answer.Code != http.StatusOK && answer.Code != http.StatusNotFound:
		return list, fmt.Errorf("%w (status %d)", audit.ErrSilent, answer.Code)
	case list.Recent == nil:
		return list, audit.ErrNoRecords
	}
	return list, nil
}
