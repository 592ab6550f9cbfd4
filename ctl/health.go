package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pando/client"
	"pando/internal/host/wait"
)

// healthInterval is how often --forever looks.
const healthInterval = 10 * time.Second

func clusterHealth(f *flags) action {
	forever := f.Bool("forever", false, "Check again every 10 seconds, until Ctrl-C.")
	return func(ctx context.Context, s *session, _ []string) error {
		for {
			err := s.checkHealth(ctx)
			if !*forever {
				return err
			}
			fmt.Fprint(s.out, "\nnext check after 10 second...\n\n")
			if err := s.flush(); err != nil {
				return err
			}
			if !wait.Sleep(ctx, healthInterval) {
				return context.Cause(ctx)
			}
		}
	}
}

// checkHealth asks each member under its own URLs, whatever the endpoints are.
func (s *session) checkHealth(ctx context.Context) error {
	c, err := s.newClient()
	if err != nil {
		return err
	}
	r, err := readRoster(ctx, c)
	if err != nil {
		fmt.Fprintln(s.out, "cluster may be unhealthy: failed to list members")
		return err
	}
	healthy := 0
	for _, m := range r.members {
		if s.memberHealth(ctx, r, m) {
			healthy++
		}
	}
	switch healthy {
	case len(r.members):
		fmt.Fprintln(s.out, "cluster is healthy")
		return nil
	case 0:
		fmt.Fprintln(s.out, "cluster is unhealthy")
	default:
		fmt.Fprintln(s.out, "cluster is degraded")
	}
	return &failure{status: statusUnhealthy}
}

// memberHealth prints a line about a member.
func (s *session) memberHealth(ctx context.Context, r roster, m client.Member) bool {
	if len(m.ClientURLs) == 0 {
		fmt.Fprintf(s.out, "member %s is unreachable: no available published client urls\n", m.ID)
		return false
	}
	for _, url := range m.ClientURLs {
		h, err := r.health(ctx, m, url)
		if err != nil {
			fmt.Fprintf(s.out, "failed to check the health of member %s on %s: %v\n", m.ID, withoutPasswords(url), err)
			continue
		}
		if h.Healthy {
			fmt.Fprintf(s.out, "member %s is healthy: got healthy result from %s\n", m.ID, withoutPasswords(url))
		} else {
			fmt.Fprintf(s.out, "member %s is unhealthy: got unhealthy result from %s%s\n", m.ID, withoutPasswords(url), s.explainHealth(h))
		}
		return h.Healthy
	}
	fmt.Fprintf(s.out, "member %s is unreachable: %v are all unreachable\n", m.ID, m.ClientURLs)
	return false
}

// health asks a member at one of its URLs. The answer of another server there does not count.
func (r roster) health(ctx context.Context, m client.Member, url string) (client.Health, error) {
	if err := r.ask.Confirm(ctx, url, r.origin.Peer(m.ID)); err != nil {
		return client.Health{}, err
	}
	c, err := r.at(url)
	if err != nil {
		return client.Health{}, err
	}
	h, err := c.Health(ctx)
	return h, reason(err)
}

// explainHealth is what follows the line of an unhealthy member. Scripts for etcd's client know that
// line without a reason, in all states but an alarm, which etcd 2.3 did not have.
func (s *session) explainHealth(h client.Health) string {
	if h.Reason == "" || s.etcdctl && !strings.HasPrefix(h.Reason, "ALARM ") {
		return ""
	}
	return " (" + h.Reason + ")"
}

// healthAt asks one URL.
func (s *session) healthAt(ctx context.Context, url string) (client.Health, error) {
	c, err := s.clientOf([]string{url})
	if err != nil {
		return client.Health{}, err
	}
	h, err := c.Health(ctx)
	return h, reason(err)
}

// healthCommand is `pando health --endpoints URL`. It is not in the table, because without endpoints
// that command takes the server's flags, and package command runs it.
var healthCommand = &command{
	name: "health", about: "ask each endpoint whether it is healthy", plain: true, long: true,
	define: noFlags(endpointHealth),
}

func endpointHealth(ctx context.Context, s *session, words []string) (failed error) {
	if err := noWords(words); err != nil {
		return err
	}
	endpoints, err := s.findEndpoints()
	if err != nil {
		return err
	}
	for _, url := range endpoints {
		h, err := s.healthAt(ctx, url)
		if err == nil && !h.Healthy {
			err = errors.New(cmp.Or(h.Reason, "it cannot carry out writes"))
		}
		switch {
		case err != nil:
			fmt.Fprintf(s.err, "not healthy: %s: %v\n", withoutPasswords(url), err)
			failed = &failure{status: statusUsage}
		case len(endpoints) > 1:
			fmt.Fprintln(s.out, withoutPasswords(url), healthyAnswer)
		default:
			fmt.Fprintln(s.out, healthyAnswer)
		}
	}
	return failed
}

// healthyAnswer is what `pando health` prints without endpoints, too.
const healthyAnswer = `{"health": "true"}`

// reason is why a single endpoint gave no answer.
func reason(err error) error {
	if none, ok := errors.AsType[*client.UnavailableError](err); ok && len(none.Failures) == 1 {
		return none.Failures[0]
	}
	return err
}
