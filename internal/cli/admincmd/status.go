package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	humanize "github.com/dustin/go-humanize"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cli/survey"
	"pando/internal/cluster/status/overview"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/warnings"
)

// statusReport is the JSON of `pando status`.
type statusReport struct {
	*overview.Cluster
	Recent     []warnings.Entry `json:"recent"`
	RecentGaps []audit.Gap      `json:"recentGaps"`
}

// Status prints the members, their recent warnings and the cluster's problems.
func Status(f *flags.Set) session.Action {
	since := sinceFlag(f, "Show all of the members' warnings")
	return func(ctx context.Context, s *session.Session, _ []string) error { return showStatus(ctx, s, *since) }
}

// showStatus prints a JSON result after any failure, as cluster-health does.
func showStatus(ctx context.Context, s *session.Session, since string) error {
	cluster, timeline, err := takeSurvey(ctx, s, cmp.Or(since, briefSpan))
	if err != nil {
		unknown := overview.Cluster{Members: []overview.Member{}}
		unknown.Notes = []overview.Problem{}
		unknown.Problems = []overview.Problem{{
			Text: "The cluster cannot be asked",
			Help: console.WithoutPasswords(s.Describe(err)), Page: "reference/troubleshooting.md",
		}}
		return cmp.Or(err, s.Show(statusReport{&unknown, []warnings.Entry{}, []audit.Gap{}}, func() {}))
	}
	if cluster.Self == "" {
		s.Warn("the server is etcd, hides /ui/cluster.json or needs a longer --timeout, so disks, backups, clocks and sites are not checked")
	}
	err = s.Show(statusReport{cluster, timeline.Recent, timeline.Gaps}, func() {
		printStatusTable(s.Console, cluster)
		printSummary(s.Console, cluster)
		listed := printWarnings(s.Console, timeline, since)
		if listed && cluster.Healthy { // a problem begins with a blank line anyway
			fmt.Fprintln(s.Out)
		}
		printVerdict(s.Console, cluster)
	})
	if err == nil && !cluster.Healthy {
		return &exit.Error{Status: exit.StatusUsage}
	}
	return err
}

// takeSurvey returns a judged cluster.
func takeSurvey(ctx context.Context, s *session.Session, since string) (*overview.Cluster, audit.Warnings, error) {
	c, err := s.NewClient()
	if err != nil {
		return nil, audit.Warnings{}, err
	}
	cluster, err := survey.Take(ctx, c.Config(), s.NoSync)
	if err != nil {
		return nil, audit.Warnings{}, err
	}
	limited, cancel := survey.LimitWarnings(ctx, c.Config())
	defer cancel()
	warnings := survey.Warnings(limited, c.Config(), cluster, since)
	slices.SortFunc(cluster.Members, func(a, b overview.Member) int { return cmp.Compare(a.Name, b.Name) })
	for i, e := range cluster.BadEndpoints {
		cluster.BadEndpoints[i].URL = console.WithoutPasswords(e.URL)
	}
	cluster.Judge()
	survey.QuoteWarnings(limited, c.Config(), cluster)
	if signal, stopped := errors.AsType[*exit.Interrupt](context.Cause(ctx)); stopped {
		return nil, audit.Warnings{}, signal
	}
	return cluster, warnings, nil
}

func printStatusTable(con *console.Console, c *overview.Cluster) {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "MEMBER\tSITE\tROLE\tVERSION\tLAG\tDISK FREE\tV2 QUOTA\tV3 QUOTA\tUPTIME\tHEALTH")
	for _, m := range c.Members {
		own := cmp.Or(m.Status, &overview.Status{})
		role, lag, free, uptime := m.Role, "-", "-", "-"
		if own.Uptime > 0 {
			uptime = overview.Span(own.Uptime)
		}
		if m.AvoidsLeadership {
			role += " (avoids leading)"
		}
		if own.Applied > 0 && c.Member(c.Leader).Status != nil {
			lag = fmt.Sprint(m.Behind)
		}
		if own.DiskFree != nil && *own.DiskFree < humanize.EiByte { // more stands for no limit
			free = humanize.IBytes(uint64(*own.DiskFree))
		}
		fmt.Fprintln(table, strings.Join([]string{
			console.Cell(m.Name, m.ID), console.Cell(m.Site, "-"), role, console.Cell(own.Version, "-"), lag, free,
			quotaUse(own.V2Bytes, own.V2Quota), quotaUse(own.V3Bytes, own.V3Quota), uptime, m.Health,
		}, "\t"))
	}
	_ = table.Flush() // an error shows when the session's output is flushed
}

func quotaUse(used, quota int64) string {
	if quota <= 0 {
		return "-"
	}
	return fmt.Sprintf("%d%% used", 100*used/quota)
}

func printSummary(con *console.Console, c *overview.Cluster) {
	var backups []string
	for _, m := range c.Members {
		if m.Status != nil && m.Status.Backup != nil {
			backups = append(backups, backupAge(m.Status.Backup.Age)+" on "+m.Name)
		}
	}
	if c.Uploads != nil {
		backups = append(backups, backupAge(c.Uploads.Age)+" in the bucket")
	}
	fmt.Fprintf(con.Out, "\nAs seen by %s, %s\n", console.Cell(cmp.Or(c.Member(c.Self).Name, c.Self), "this client"), c.Quorum)
	if c.Self != "" {
		fmt.Fprintf(con.Out, "Last backup: %s.\n", console.Cell(strings.Join(backups, ", "), "no member reports a schedule"))
	}
}

func printVerdict(con *console.Console, c *overview.Cluster) {
	if c.Healthy {
		fmt.Fprintln(con.Out, "No problems.")
	}
	list := func(prefix string, all []overview.Problem) {
		for i, p := range all {
			fmt.Fprintf(con.Out, "\n%s%s.", prefix, console.Cell(p.Text, ""))
			if i+1 == len(all) || all[i+1].Help != p.Help { // equal advice is printed once
				fmt.Fprintf(con.Out, "\n  %s\n  See docs/%s\n", console.Cell(p.Help, ""), p.Page)
			}
		}
	}
	list("", c.Problems)
	list("Note: ", c.Notes)
}

func backupAge(seconds *float64) string {
	if seconds == nil {
		return "none yet"
	}
	return overview.Span(*seconds) + " ago"
}
