package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize/english"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/migrate"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
)

// move is the state of a live move, as the commands print it.
type move struct {
	client.Migration
	V2 *migrate.Comparison `json:"v2Keys,omitempty"` // nil if no member may run etcd
	migrate.Verdict
	justFinished bool
}

func (m move) differs() bool { return m.V2 != nil && len(m.V2.Differences) > 0 }

func isSilent(m client.MigrationMember) bool { return m.Program == "" }
func runsEtcd(m client.MigrationMember) bool { return m.Program == "etcd" }

// MigrateStatus prints how far a live move from etcd has come, and compares the members' v2 keys.
func MigrateStatus(ctx context.Context, s *session.Session, _ []string) error {
	c, state, err := findPando(ctx, s)
	if err != nil {
		return err
	}
	m := examineMove(ctx, s, c, state)
	if ctx.Err() != nil && !errors.Is(context.Cause(ctx), session.ErrTotalTimeout) {
		return ctx.Err() // the user has interrupted the command
	}
	err = s.Show(m, func() { printMove(s.Console, m) })
	if err == nil && m.differs() {
		return &exit.Error{Status: exit.StatusUnhealthy}
	}
	return cmp.Or(err, failOnObstacles(m.Verdict))
}

// MigrateFinish ends a live move, after which no etcd can be a member.
func MigrateFinish(ctx context.Context, s *session.Session, _ []string) error {
	c, before, err := findPando(ctx, s)
	if err != nil {
		return err
	}
	state, err := askPando(ctx, c, (*client.Client).FinishMigration)
	if err != nil {
		return err
	}
	m := move{Migration: state, Verdict: migrate.NewVerdict(), justFinished: before.BesideEtcd}
	for _, member := range state.Members {
		m.judgeMember(member, migrate.Condition{})
	}
	return s.Show(m, func() { printMove(s.Console, m) })
}

// findPando returns a client whose first endpoint runs Pando, and that member's view of the move.
func findPando(ctx context.Context, s *session.Session) (*client.Client, client.Migration, error) {
	c, err := s.NewClient()
	if err != nil {
		return nil, client.Migration{}, err
	}
	state, err := askPando(ctx, c, (*client.Client).Migration)
	return c, state, err
}

// askPando sends a request to the first of the endpoints that runs Pando, and moves that endpoint to
// the front.
func askPando(ctx context.Context, c *client.Client,
	send func(*client.Client, context.Context) (client.Migration, error)) (none client.Migration, failed error) {
	ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
	defer cancel()
	all := c.Endpoints()
	for i, endpoint := range all {
		if err := c.SetEndpoints([]string{endpoint}); err != nil {
			return none, err
		}
		state, err := send(c, ctx)
		switch {
		case err == nil:
			return state, c.SetEndpoints(slices.Concat(all[i:], all[:i]))
		case isNotFound(err):
			failed = fmt.Errorf("%s does not run Pando 1.1 or later: give --endpoints a member that does, or see `pando migrate check`", endpoint)
		case !v3conn.Unavailable(err):
			return none, err
		case failed == nil:
			failed = exit.NoContact(err)
		}
	}
	return none, failed
}

func printMove(con *console.Console, m move) {
	printPrograms(con, m.Migration)
	if at := m.Hashes.AgreedAt; !at.IsZero() {
		fmt.Fprintf(con.Out, "The v3 keys last agreed with etcd's at %s, revision %d.\n", at.Format(time.RFC3339), m.Hashes.Revision)
	}
	if m.V2 != nil {
		printComparison(con, *m.V2)
	}
	printList(con, "Not checked:", m.Unchecked)
	printList(con, "Obstacles:", m.Obstacles)
	switch {
	case len(m.Obstacles) > 0:
		fmt.Fprintln(con.Out, "Do not continue the move yet. Remove the obstacles above, and run `pando migrate status` again.")
	case m.justFinished:
		fmt.Fprintln(con.Out, "This command has finished the move. No live move from etcd 3 is under way any more.")
	case slices.ContainsFunc(m.Members, runsEtcd):
		fmt.Fprintln(con.Out, "Members can be exchanged one at a time, in either direction.")
	case m.BesideEtcd:
		fmt.Fprintln(con.Out, "All members run Pando, and each can still go back to etcd. `pando migrate finish` ends that.")
	default:
		fmt.Fprintln(con.Out, "No live move from etcd 3 is under way. Any earlier move is finished.")
	}
}

func printPrograms(con *console.Console, m client.Migration) {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tNAME\tROLE\tRUNS")
	for _, member := range m.Members {
		role, runs := "voter", cmp.Or(strings.TrimSpace(member.Program+" "+member.Version), "(no answer)")
		if member.Learner {
			role = "learner"
		} else if member.Leader {
			role = "leader"
		}
		if member.Refused != "" {
			runs += ", kept out: " + member.Refused
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", member.ID, member.Name, role, runs)
	}
	_ = table.Flush() // Show returns the error of a write
}

func printComparison(con *console.Console, c migrate.Comparison) {
	if len(c.Compared) > 0 && len(c.Differences) == 0 {
		fmt.Fprintf(con.Out, "%d v2 keys and directories agree on %s. Hidden keys were not compared.\n",
			c.Nodes, english.WordSeries(c.Compared, "and"))
	}
	for _, d := range c.Differences {
		how := fmt.Sprintf("%d in all, such as %q", d.Nodes, d.Example)
		if d.Nodes == 0 {
			how = fmt.Sprintf("their etcd indexes are %d and %d", d.Indexes[0], d.Indexes[1])
		}
		fmt.Fprintf(con.Out, "The v2 keys DIFFER between %s and %s: %s\n", d.Between[0], d.Between[1], how)
	}
}
