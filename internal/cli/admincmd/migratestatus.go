package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/migrate"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
	"pando/internal/compat"
	"pando/internal/peers/peer"
)

// move is the state of a live move, as the commands print it.
type move struct {
	client.Migration
	V2           *migrate.Comparison `json:"v2Keys,omitempty"` // nil if no member may run etcd
	justFinished bool
}

func (m move) differs() bool { return m.V2 != nil && len(m.V2.Differences) > 0 }

func isSilent(m client.MigrationMember) bool { return m.Program == "" }
func runsEtcd(m client.MigrationMember) bool { return m.Program == "etcd" }

// MigrateStatus prints how far a live move from etcd has come, and compares the members' v2 keys.
func MigrateStatus(*flags.Set) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		c, state, err := findPando(ctx, s, words)
		if err != nil {
			return err
		}
		m := move{Migration: state}
		if slices.ContainsFunc(state.Members, runsEtcd) || (state.BesideEtcd && slices.ContainsFunc(state.Members, isSilent)) {
			m.V2 = new(compareV2(ctx, s, c, state))
		}
		if ctx.Err() != nil && !errors.Is(context.Cause(ctx), session.ErrTotalTimeout) {
			return ctx.Err() // the user has interrupted the command
		}
		err = s.Format.Print(s.Out, m, func() error { return printMove(s.Console, m) })
		if err == nil && m.differs() {
			return &exit.Error{Status: exit.StatusUnhealthy}
		}
		return err
	}
}

// MigrateFinish ends a live move, after which no etcd can be a member.
func MigrateFinish(*flags.Set) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		c, before, err := findPando(ctx, s, words)
		if err != nil {
			return err
		}
		state, err := askPando(ctx, c, (*client.Client).FinishMigration)
		if err != nil {
			return err
		}
		m := move{Migration: state, justFinished: before.BesideEtcd}
		return s.Format.Print(s.Out, m, func() error { return printMove(s.Console, m) })
	}
}

// findPando returns a client whose first endpoint runs Pando, and that member's view of the move.
func findPando(ctx context.Context, s *session.Session, words []string) (*client.Client, client.Migration, error) {
	if len(words) > 0 {
		return nil, client.Migration{}, exit.Usage("Error:  this command takes no arguments")
	}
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
		refused, _ := errors.AsType[*client.Error](err)
		switch {
		case err == nil:
			return state, c.SetEndpoints(slices.Concat(all[i:], all[:i]))
		case refused != nil && refused.Status == http.StatusNotFound:
			failed = fmt.Errorf("%s does not run Pando 1.1 or later: give --endpoints a member that does, or see `pando migrate check`", endpoint)
		case !v3conn.Unavailable(err):
			return none, err
		case failed == nil:
			failed = exit.NoContact(err)
		}
	}
	return none, failed
}

// compareTimeout bounds the comparison of the v2 keys, unless --total-timeout is given.
const compareTimeout = 2 * time.Minute

// compareV2 finds each member, and compares the v2 keys. It does not wait for a member that is known to
// be unable to serve a quorum read.
func compareV2(ctx context.Context, s *session.Session, c *client.Client, state client.Migration) migrate.Comparison {
	if !s.Given["total-timeout"] {
		limited, cancel := context.WithTimeoutCause(ctx, compareTimeout,
			fmt.Errorf("the comparison took more than %s: give a longer --total-timeout", compareTimeout))
		defer cancel()
		ctx = limited
	}
	roster, unlisted := session.ReadRoster(ctx, c)
	hasLeader := slices.ContainsFunc(state.Members, func(m client.MigrationMember) bool { return m.Leader })
	return migrate.Compare(ctx, peer.Each(state.Members, func(m client.MigrationMember) migrate.Source {
		source := migrate.Source{Name: cmp.Or(m.Name, m.ID), Etcd: runsEtcd(m)}
		i := slices.IndexFunc(roster.Members, func(listed client.Member) bool { return listed.ID == m.ID })
		switch {
		case unlisted != nil:
			source.Err = unlisted
		case isSilent(m) || i < 0:
			source.Err = errors.New("no answer")
		case m.Refused != "":
			source.Err = errors.New("this etcd is kept out")
		case !hasLeader:
			source.Err = errors.New("no leader is known")
		default:
			source.Client, source.Err = roster.Reach(ctx, roster.Members[i])
		}
		return source
	}))
}

func printMove(con *console.Console, m move) error {
	if err := printPrograms(con, m.Migration); err != nil {
		return err
	}
	allPando := !slices.ContainsFunc(m.Members, func(m client.MigrationMember) bool { return m.Program != "pando" })
	if at := m.Hashes.AgreedAt; !at.IsZero() {
		fmt.Fprintf(con.Out, "The v3 keys last agreed with etcd's at %s, revision %d.\n", at.Format(time.RFC3339), m.Hashes.Revision)
	} else if m.BesideEtcd && !allPando && !compat.IsOldEtcd(m.ClusterVersion) {
		fmt.Fprintln(con.Out, "The v3 keys have not been found equal to etcd's since this member started.")
	}
	if len(m.Hashes.Differing) > 0 {
		fmt.Fprintln(con.Out, "The v3 keys DIFFER from those of", strings.Join(m.Hashes.Differing, ", "))
	}
	if m.V2 != nil {
		printComparison(con, *m.V2)
	}
	besideEtcd2 := strings.HasPrefix(m.ClusterVersion, "2.") && slices.ContainsFunc(m.Members, runsEtcd)
	switch {
	case m.differs():
		fmt.Fprintln(con.Out, `Do not continue the move yet. See "If the v2 keys differ" in reference/migration.md.`)
	case m.justFinished:
		fmt.Fprintln(con.Out, "This command has finished the move. No live move from etcd 3 is under way any more.")
	case !m.BesideEtcd && !besideEtcd2:
		fmt.Fprintln(con.Out, "No live move from etcd 3 is under way. Any earlier move is finished.")
	case allPando:
		fmt.Fprintln(con.Out, "All members run Pando, and each can still go back to etcd. `pando migrate finish` ends that.")
	default:
		fmt.Fprintln(con.Out, "Members can be exchanged one at a time, in either direction.")
	}
	return nil
}

func printPrograms(con *console.Console, m client.Migration) error {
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
	return table.Flush()
}

func printComparison(con *console.Console, c migrate.Comparison) {
	if len(c.Compared) > 0 && len(c.Differences) == 0 {
		fmt.Fprintf(con.Out, "%d v2 keys and directories agree on %s. Hidden keys were not compared.\n",
			c.Nodes, migrate.Enumerate(c.Compared))
	}
	for _, d := range c.Differences {
		how := fmt.Sprintf("%d in all, such as %q", d.Nodes, d.Example)
		if d.Nodes == 0 {
			how = fmt.Sprintf("their etcd indexes are %d and %d", d.Indexes[0], d.Indexes[1])
		}
		fmt.Fprintf(con.Out, "The v2 keys DIFFER between %s and %s: %s\n", d.Between[0], d.Between[1], how)
	}
	for _, u := range c.Unread {
		fmt.Fprintf(con.Out, "The v2 keys of %s were not compared: %s\n", u.Member, u.Reason)
	}
}
