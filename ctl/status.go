package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"

	"pando/internal/cli/survey"
	"pando/internal/cluster/status/overview"
	"pando/internal/history/audit"
	"pando/internal/history/recent"
)

// statusReport is the JSON of `pando status`.
type statusReport struct {
	*overview.Cluster
	Recent     []recent.Entry `json:"recent"`
	RecentGaps []audit.Gap    `json:"recentGaps"`
}

// clusterStatus is `pando status`.
func clusterStatus(f *flags) action {
	since := sinceFlag(f, "Show all of the members' warnings")
	return func(ctx context.Context, s *session, _ []string) error { return s.showStatus(ctx, *since) }
}

// showStatus prints a JSON result after any failure, as cluster-health does.
func (s *session) showStatus(ctx context.Context, since string) error {
	cluster, warnings, err := s.takeSurvey(ctx, cmp.Or(since, briefSpan))
	if err != nil {
		unknown := overview.Cluster{Members: []overview.Member{}}
		unknown.Notes = []overview.Problem{}
		unknown.Problems = []overview.Problem{{
			Text: "The cluster cannot be asked", Help: withoutPasswords(s.describe(err)), Page: "reference/troubleshooting.md",
		}}
		return cmp.Or(err, s.show(statusReport{&unknown, []recent.Entry{}, []audit.Gap{}}, func() {}))
	}
	if cluster.Self == "" {
		s.warn("the server is etcd, has --ui off or needs a longer --timeout, so disks, backups, clocks and sites are not checked")
	}
	err = s.show(statusReport{cluster, warnings.Recent, warnings.Gaps}, func() {
		s.printStatusTable(cluster)
		s.printSummary(cluster)
		listed := s.printWarnings(warnings, since)
		if listed && cluster.Healthy { // a problem begins with a blank line anyway
			fmt.Fprintln(s.out)
		}
		s.printVerdict(cluster)
	})
	if err == nil && !cluster.Healthy {
		return &failure{status: statusUsage}
	}
	return err
}

// takeSurvey returns a judged cluster.
func (s *session) takeSurvey(ctx context.Context, since string) (*overview.Cluster, audit.Warnings, error) {
	c, err := s.newClient()
	if err != nil {
		return nil, audit.Warnings{}, err
	}
	cluster, err := survey.Take(ctx, c.Config(), s.noSync)
	if err != nil {
		return nil, audit.Warnings{}, err
	}
	warnings := survey.Warnings(ctx, c.Config(), cluster, since)
	slices.SortFunc(cluster.Members, func(a, b overview.Member) int { return cmp.Compare(a.Name, b.Name) })
	for i, e := range cluster.BadEndpoints {
		cluster.BadEndpoints[i].URL = withoutPasswords(e.URL)
	}
	cluster.Judge()
	survey.QuoteWarnings(ctx, c.Config(), cluster)
	if signal, stopped := errors.AsType[*interrupt](context.Cause(ctx)); stopped {
		return nil, audit.Warnings{}, signal
	}
	return cluster, warnings, nil
}

func (s *session) printStatusTable(c *overview.Cluster) {
	table := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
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
			cell(m.Name, m.ID), cell(m.Site, "-"), role, cell(own.Version, "-"), lag, free,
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

func (s *session) printSummary(c *overview.Cluster) {
	var backups []string
	for _, m := range c.Members {
		if m.Status != nil && m.Status.Backup != nil {
			backups = append(backups, backupAge(m.Status.Backup.Age)+" on "+m.Name)
		}
	}
	if c.Uploads != nil {
		backups = append(backups, backupAge(c.Uploads.Age)+" in the bucket")
	}
	fmt.Fprintf(s.out, "\nAs seen by %s, %s\n", cell(cmp.Or(c.Member(c.Self).Name, c.Self), "this client"), c.Quorum)
	if c.Self != "" {
		fmt.Fprintf(s.out, "Last backup: %s.\n", cell(strings.Join(backups, ", "), "no member reports a schedule"))
	}
}

func (s *session) printVerdict(c *overview.Cluster) {
	if c.Healthy {
		fmt.Fprintln(s.out, "No problems.")
	}
	list := func(prefix string, all []overview.Problem) {
		for i, p := range all {
			fmt.Fprintf(s.out, "\n%s%s.", prefix, cell(p.Text, ""))
			if i+1 == len(all) || all[i+1].Help != p.Help { // equal advice is printed once
				fmt.Fprintf(s.out, "\n  %s\n  See docs/%s\n", cell(p.Help, ""), p.Page)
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
