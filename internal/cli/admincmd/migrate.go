package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	backups "pando/backup"
	"pando/client"
	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/migrate"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
	"pando/internal/cluster/takeover"
	"pando/internal/datadir"
)

// migrateTimeout bounds the questions to a cluster, some of whose members may be silent.
const migrateTimeout = 30 * time.Second

// MigrateCheck says how an etcd cluster can move to Pando. It changes nothing.
func MigrateCheck(f *flags.Set) session.Action {
	dataDir := f.String("data-dir", "", "Read this data `directory` of etcd, which may be running.")
	file := f.String("config-file", "", "etcd's configuration `file`. Its flags may follow --, and ETCD_* variables count.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if *file != "" {
			words = append(words, "--config-file", *file)
		}
		if *dataDir != "" {
			words = append(words, "--data-dir", *dataDir)
		}
		cfg, refused := config.Parse(words)
		if refused == nil {
			refused = takeover.CheckSettings(cfg)
		}
		var facts migrate.Facts
		asks := s.NamesEndpoints() || s.Variable("ENDPOINTS") != "" || len(words) == 0 && os.Getenv("ETCD_DATA_DIR") == ""
		if asks {
			var err error
			if facts, err = askCluster(ctx, s); err != nil {
				return err
			}
		}
		if cfg != nil && (!asks || *dataDir != "") {
			readDirectory(&facts, &backups.Directory{DataDir: cfg.DataDir, WALDir: cfg.WALDir, Warnings: s.Err})
		}
		if refusal, ok := errors.AsType[*config.ExitError](refused); ok {
			facts.Obstacles = append(facts.Obstacles, "the configuration is refused: "+reasonOf(refusal))
		}
		facts.Config = cfg
		report := migrate.Judge(facts)
		err := s.Show(report, func() { printReport(s.Console, report) })
		if err == nil && report.Move == migrate.Impossible {
			return &exit.Error{Status: exit.StatusUsage}
		}
		return err
	}
}

// reasonOf is the error of a configuration without the usage or the notes around it.
func reasonOf(refusal *config.ExitError) string {
	lines := strings.Split(strings.TrimSpace(refusal.Stderr), "\n")
	if refusal.Code == 1 {
		return lines[len(lines)-1]
	}
	return lines[0]
}

func askCluster(ctx context.Context, s *session.Session) (migrate.Facts, error) {
	c, err := s.NewClient()
	if err != nil {
		return migrate.Facts{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
	defer cancel()
	cfg := c.Config()
	cfg.Endpoints = c.Endpoints()
	facts, err := migrate.Ask(ctx, cfg)
	return facts, exit.NoContact(err)
}

// readDirectory replays a data directory on a copy, as a takeover would, and adds what it says.
func readDirectory(facts *migrate.Facts, dir *backups.Directory) {
	found, err := dir.Inspect(backups.Visitor{})
	if err != nil {
		if _, missing := os.Stat(datadir.InMember(dir.DataDir)); errors.Is(missing, fs.ErrNotExist) {
			err = errors.New("there is no folder member in it: give the directory of etcd's --data-dir")
		}
		facts.Obstacles = append(facts.Obstacles, fmt.Sprintf("%s: %v", dir.DataDir, err))
		return
	}
	facts.V2Keys = facts.V2Keys || found.Keys > 0
	if facts.Running {
		return
	}
	facts.ClusterVersion = found.ClusterVersion
	if found.V3 != nil {
		facts.ClusterVersion, facts.V3Auth = cmp.Or(found.V3.ClusterVersion, found.ClusterVersion), found.V3.AuthEnabled
	}
	for _, m := range found.Members {
		facts.Members = append(facts.Members, migrate.Member{Name: cmp.Or(m.Name, fmt.Sprintf("%x", m.ID)), Pando: m.Pando > 0})
	}
}

func printReport(con *console.Console, r migrate.Report) {
	for _, m := range r.Members {
		program := "etcd " + m.Version
		if m.Pando {
			program = "Pando"
		}
		fmt.Fprintf(con.Out, "member %s: %s\n", m.Name, strings.TrimSpace(program))
	}
	if r.ClusterVersion != "" {
		fmt.Fprintln(con.Out, "cluster version:", r.ClusterVersion)
	}
	fmt.Fprintln(con.Out, map[migrate.Way]string{
		migrate.Live:       "This cluster can move live, one member at a time.",
		migrate.Stopped:    "This cluster can move stopped, all members at once, but not live.",
		migrate.Impossible: "This cluster cannot move as it is.",
		migrate.Begun:      "This cluster runs Pando already.",
	}[r.Move])
	for _, reason := range r.Reasons {
		fmt.Fprintln(con.Out, "  -", reason)
	}
	if len(r.Differences) > 0 {
		fmt.Fprintln(con.Out, "What would behave differently (reference/compatibility.md has the rest):\n  -", strings.Join(r.Differences, "\n  - "))
	}
	fmt.Fprintln(con.Out, "Next:", r.Next)
}

// MigrateStatus prints how far a live move from etcd has come.
func MigrateStatus(*flags.Set) session.Action { return migration((*client.Client).Migration) }

// MigrateFinish ends a live move, after which no etcd can be a member.
func MigrateFinish(*flags.Set) session.Action { return migration((*client.Client).FinishMigration) }

// migration sends a request to the first of the endpoints that runs Pando, and prints the state.
func migration(send func(*client.Client, context.Context) (client.Migration, error)) session.Action {
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) > 0 {
			return exit.Usage("Error:  this command takes no arguments")
		}
		c, err := s.NewClient()
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
		defer cancel()
		var failed error
		for _, endpoint := range c.Endpoints() {
			if err := c.SetEndpoints([]string{endpoint}); err != nil {
				return err
			}
			state, err := send(c, ctx)
			refused, _ := errors.AsType[*client.Error](err)
			switch {
			case err == nil:
				return s.Format.Print(s.Out, state, func() error { return printMigration(s.Console, state) })
			case refused != nil && refused.Status == http.StatusNotFound:
				failed = fmt.Errorf("%s does not run Pando 1.1 or later: give --endpoints a member that does, or see `pando migrate check`", endpoint)
			case !v3conn.Unavailable(err):
				return err
			case failed == nil:
				failed = exit.NoContact(err)
			}
		}
		return failed
	}
}

func printMigration(con *console.Console, m client.Migration) error {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tNAME\tROLE\tRUNS")
	allPando := true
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
		allPando = allPando && member.Program == "pando"
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", member.ID, member.Name, role, runs)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if at := m.Hashes.AgreedAt; !at.IsZero() {
		fmt.Fprintf(con.Out, "The v3 keys last agreed with etcd's at %s, revision %d.\n", at.Format(time.RFC3339), m.Hashes.Revision)
	} else if m.BesideEtcd && !allPando {
		fmt.Fprintln(con.Out, "The v3 keys have not been found equal to etcd's since this member started.")
	}
	if len(m.Hashes.Differing) > 0 {
		fmt.Fprintln(con.Out, "The v3 keys DIFFER from those of", strings.Join(m.Hashes.Differing, ", "))
	}
	switch {
	case !m.BesideEtcd:
		fmt.Fprintln(con.Out, "No live move from etcd 3 is under way. Any earlier move is finished.")
	case allPando:
		fmt.Fprintln(con.Out, "All members run Pando, and each can still go back to etcd. `pando migrate finish` ends that.")
	default:
		fmt.Fprintln(con.Out, "Members can be exchanged one at a time, in either direction.")
	}
	return nil
}
