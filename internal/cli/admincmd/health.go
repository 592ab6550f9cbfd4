package admincmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/wait"
)

// healthInterval is how often --forever looks.
const healthInterval = 10 * time.Second

// ClusterHealth asks each member whether it is healthy, and exits with status 5 unless all are.
func ClusterHealth(f *flags.Set) session.Action {
	forever := f.Bool("forever", false, "Check again every 10 seconds, until Ctrl-C.")
	return func(ctx context.Context, s *session.Session, _ []string) error {
		for {
			err := checkHealth(ctx, s)
			if !*forever {
				return err
			}
			if !s.JSON() {
				fmt.Fprint(s.Out, "\nnext check after 10 second...\n\n")
			}
			if err := s.Flush(); err != nil {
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
func checkHealth(ctx context.Context, s *session.Session) error {
	report := clusterReport{Status: "unknown", Members: []memberReport{}}
	c, err := s.NewClient()
	if err != nil {
		return cmp.Or(err, s.Show(report, func() {}))
	}
	r, err := session.ReadRoster(ctx, c)
	if err != nil {
		return cmp.Or(err, s.ShowLine(report, "cluster may be unhealthy: failed to list members"))
	}
	var text strings.Builder
	healthy := 0
	for _, m := range r.Members {
		h := memberHealth(ctx, s.Console, r, m, &text)
		report.Members = append(report.Members, memberReport{m.ID, m.Name, h.Healthy, h.Reason})
		if h.Healthy {
			healthy++
		}
	}
	switch healthy {
	case len(r.Members):
		report.Healthy, report.Status = true, "healthy"
	case 0:
		report.Status = "unhealthy"
	default:
		report.Status = "degraded"
	}
	err = s.ShowLine(report, text.String()+"cluster is "+report.Status)
	if !report.Healthy {
		return &exit.Error{Status: exit.StatusUnhealthy}
	}
	return err
}

// memberHealth asks a member, and adds the lines about it to text.
func memberHealth(ctx context.Context, con *console.Console, r session.Roster, m client.Member,
	text io.Writer) client.Health {
	name := ""
	if !con.Etcdctl { // scripts for etcd's client know the lines without it
		name = " name=" + m.Name
	}
	if len(m.ClientURLs) == 0 {
		fmt.Fprintf(text, "member %s is unreachable: no available published client urls\n", m.ID)
		return client.Health{Reason: "not started"}
	}
	why := "unreachable"
	for _, url := range m.ClientURLs {
		h, err := r.Health(ctx, m, url)
		if err != nil {
			fmt.Fprintf(text, "failed to check the health of member %s on %s: %v\n", m.ID, console.WithoutPasswords(url), err)
			why = "unreachable: " + err.Error()
			continue
		}
		if h.Healthy {
			fmt.Fprintf(text, "member %s is healthy: got healthy result from %s%s\n", m.ID, console.WithoutPasswords(url), name)
		} else {
			fmt.Fprintf(text, "member %s is unhealthy: got unhealthy result from %s%s%s\n",
				m.ID, console.WithoutPasswords(url), explainHealth(con, h), name)
		}
		return h
	}
	fmt.Fprintf(text, "member %s is unreachable: %v are all unreachable%s\n", m.ID, m.ClientURLs, name)
	return client.Health{Reason: why}
}

// explainHealth is what follows the line of an unhealthy member. Scripts for etcd's client know that
// line without a reason, in all states but an alarm, which etcd 2.3 did not have.
func explainHealth(con *console.Console, h client.Health) string {
	if h.Reason == "" || con.Etcdctl && !strings.HasPrefix(h.Reason, "ALARM ") {
		return ""
	}
	return " (" + h.Reason + ")"
}
