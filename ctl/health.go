package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/output"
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
			if !s.json() {
				fmt.Fprint(s.out, "\nnext check after 10 second...\n\n")
			}
			if err := s.flush(); err != nil {
				return err
			}
			if !wait.Sleep(ctx, healthInterval) {
				return context.Cause(ctx)
			}
		}
	}
}

// clusterReport is the result of `cluster-health`.
type clusterReport struct {
	Healthy bool           `json:"healthy"`
	Status  string         `json:"status"`
	Members []memberReport `json:"members"`
}

type memberReport struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason,omitempty"`
}

// checkHealth asks each member under its own URLs, whatever the endpoints are. In JSON it prints a
// result after any failure, because `jq -e` of version 1.6 takes an empty input for success.
func (s *session) checkHealth(ctx context.Context) error {
	report := clusterReport{Status: "unknown", Members: []memberReport{}}
	c, err := s.newClient()
	if err != nil {
		return cmp.Or(err, s.show(report, func() {}))
	}
	r, err := readRoster(ctx, c)
	if err != nil {
		return cmp.Or(err, s.showLine(report, "cluster may be unhealthy: failed to list members"))
	}
	var text strings.Builder
	healthy := 0
	for _, m := range r.members {
		h := s.memberHealth(ctx, r, m, &text)
		report.Members = append(report.Members, memberReport{m.ID, m.Name, h.Healthy, h.Reason})
		if h.Healthy {
			healthy++
		}
	}
	switch healthy {
	case len(r.members):
		report.Healthy, report.Status = true, "healthy"
	case 0:
		report.Status = "unhealthy"
	default:
		report.Status = "degraded"
	}
	err = s.showLine(report, text.String()+"cluster is "+report.Status)
	if !report.Healthy {
		return &failure{status: statusUnhealthy}
	}
	return err
}

// memberHealth asks a member, and adds the lines about it to text.
func (s *session) memberHealth(ctx context.Context, r roster, m client.Member, text io.Writer) client.Health {
	name := ""
	if !s.etcdctl { // scripts for etcd's client know the lines without it
		name = " name=" + m.Name
	}
	if len(m.ClientURLs) == 0 {
		fmt.Fprintf(text, "member %s is unreachable: no available published client urls\n", m.ID)
		return client.Health{Reason: "not started"}
	}
	why := "unreachable"
	for _, url := range m.ClientURLs {
		h, err := r.health(ctx, m, url)
		if err != nil {
			fmt.Fprintf(text, "failed to check the health of member %s on %s: %v\n", m.ID, withoutPasswords(url), err)
			why = "unreachable: " + err.Error()
			continue
		}
		if h.Healthy {
			fmt.Fprintf(text, "member %s is healthy: got healthy result from %s%s\n", m.ID, withoutPasswords(url), name)
		} else {
			fmt.Fprintf(text, "member %s is unhealthy: got unhealthy result from %s%s%s\n", m.ID, withoutPasswords(url), s.explainHealth(h), name)
		}
		return h
	}
	fmt.Fprintf(text, "member %s is unreachable: %v are all unreachable%s\n", m.ID, m.ClientURLs, name)
	return client.Health{Reason: why}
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
		return cmp.Or(err, s.show(output.Health([]string{err.Error()}), func() {}))
	}
	var problems []string
	var text strings.Builder
	for _, url := range endpoints {
		h, err := s.healthAt(ctx, url)
		if err == nil && !h.Healthy {
			err = errors.New(cmp.Or(h.Reason, "it cannot carry out writes"))
		}
		switch {
		case err != nil:
			problems = append(problems, withoutPasswords(url)+": "+err.Error())
			failed = &failure{status: statusUsage}
		case len(endpoints) > 1:
			fmt.Fprintln(&text, withoutPasswords(url), healthyAnswer)
		default:
			fmt.Fprintln(&text, healthyAnswer)
		}
	}
	return cmp.Or(failed, s.show(output.Health(problems), func() {
		fmt.Fprint(s.out, &text)
		for _, problem := range problems {
			fmt.Fprintln(s.err, "not healthy:", problem)
		}
	}))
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
