package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/config"
	backups "pando/internal/backup"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/migrate"
	"pando/internal/cli/session"
	"pando/internal/cluster/etcd3"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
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
		hasSettings := len(words) > 0 || slices.ContainsFunc(os.Environ(), isEtcdSetting)
		if *dataDir != "" {
			words = append(words, "--data-dir", *dataDir)
		}
		cfg, refused := config.Parse(words)
		if refused == nil && hasSettings { // the image's defaults say nothing about the service
			refused = etcd3.CheckPorts(cfg)
		}
		var facts migrate.Facts
		asks := s.NamesEndpoints() || s.Variable("ENDPOINTS") != "" || len(words) == 0 && os.Getenv("ETCD_DATA_DIR") == ""
		if asks {
			var err error
			if facts, err = askCluster(ctx, s); err != nil {
				return err
			}
		} else {
			facts.Unchecked = append(facts.Unchecked, "the members' health: give --endpoints")
		}
		facts.Config = cfg
		switch {
		case cfg == nil:
		case !asks, *dataDir != "", hasSettings && isReadable(cfg.SnapDir):
			readDirectory(&facts, &backups.Directory{DataDir: cfg.DataDir, WALDir: cfg.WALDir, Warnings: s.Err})
		default:
			facts.Unchecked = append(facts.Unchecked, "the data directory: give --data-dir")
		}
		if refusal, ok := errors.AsType[*config.ExitError](refused); ok {
			facts.Add(facts.Self().Name, "would not start, because the configuration is refused: "+reasonOf(refusal), "Correct that setting")
		}
		if hasSettings && cfg != nil {
			plain := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message"})
			facts.CheckCertificates(zap.New(zapcore.NewCore(plain, zapcore.AddSync(s.Err), zap.WarnLevel)))
		} else if !hasSettings {
			facts.Unchecked = append(facts.Unchecked, "the settings and certificates: run the check on each member, with etcd's variables and flags")
		}
		report := migrate.Judge(facts)
		err := s.Show(report, func() { printReport(s.Console, report) })
		switch {
		case err != nil:
			return err
		case report.Move == migrate.Impossible:
			return &exit.Error{Status: exit.StatusUsage}
		case report.Move == migrate.Unknown:
			return &exit.Error{Status: exit.StatusUnreachable}
		}
		return failOnObstacles(report.Verdict)
	}
}

// failOnObstacles keeps a playbook from stopping the next member. The obstacles are printed already.
func failOnObstacles(v migrate.Verdict) error {
	if len(v.Obstacles) > 0 {
		return &exit.Error{Status: exit.StatusRefused}
	}
	return nil
}

// isEtcdSetting reports whether a variable shows that the check was given a member's settings. The data
// directory does not count, because operators also give it alone. ETCD_VERSION, ETCD_INIT and ETCD_JOIN
// do not count, because the server ignores them.
func isEtcdSetting(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	name, ofEtcd := strings.CutPrefix(name, "ETCD_")
	if !ofEtcd || value == "" {
		return false
	}
	flagName := strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	return config.IsFlag(flagName) && !slices.Contains([]string{"data-dir", "version", "init", "join"}, flagName)
}

func isReadable(dir string) bool {
	_, err := os.ReadDir(dir)
	return err == nil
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
	found, err := dir.Inspect(backups.Visitor{V3: func(string, int) { facts.V3Keys = true }})
	const moreRoom = "Set TMPDIR to a directory that has room for a copy of the v3 database"
	switch {
	case err == nil:
	case lacksRoom(err) && facts.Running:
		facts.Unchecked = append(facts.Unchecked, fmt.Sprintf("the data directory: %v. %s", err, moreRoom))
		return
	case lacksRoom(err): // no other source has the facts for a verdict
		facts.Add(facts.Self().Name, "could not be checked: "+err.Error(), moreRoom)
		return
	default:
		remedy := "Run the check as the directory's owner. If the data is damaged, keep a copy, and replace the member"
		if _, missing := os.Stat(datadir.InMember(dir.DataDir)); errors.Is(missing, fs.ErrNotExist) {
			err, remedy = errors.New("there is no folder member in it"), "Give the directory of etcd's --data-dir"
		}
		facts.Add(facts.Self().Name, fmt.Sprintf("would not start on %s: %v", dir.DataDir, err), remedy)
		return
	}
	if refusal, ok := errors.AsType[*backups.Refusal](dir.RefuseHalfRestored()); ok {
		facts.Add(facts.Self().Name, fmt.Sprintf("would not start on %s: %s", dir.DataDir, refusal.Problem), refusal.Remedy)
	}
	facts.V2Keys, facts.V2Auth = facts.V2Keys || found.Keys > 0, facts.V2Auth || found.V2Auth
	if found.V3 != nil {
		facts.V3Leases, facts.LeasesUnknown = facts.V3Leases || found.V3.Leases > 0, false
	}
	if facts.Running {
		return
	}
	facts.ClusterVersion = found.ClusterVersion
	if found.V3 != nil {
		facts.ClusterVersion, facts.V3Auth = cmp.Or(found.V3.ClusterVersion, found.ClusterVersion), found.V3.AuthEnabled
	}
	for _, m := range found.Members {
		facts.Members = append(facts.Members, migrate.Member{Name: cmp.Or(m.Name, fmt.Sprintf("%x", m.ID)), Pando: m.Pando > 0, PeerURLs: m.PeerURLs})
	}
}

// lacksRoom reports whether Inspect has failed for want of temporary space, which says nothing about the member.
func lacksRoom(err error) bool {
	return fsys.NoRoom(err) || errors.Is(err, backups.ErrNoScratch)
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
	headline := map[migrate.Way]string{
		migrate.Live:       "This cluster can move live, one member at a time.",
		migrate.Stopped:    "This cluster can move stopped, all members at once, but not live.",
		migrate.Impossible: "This cluster cannot move as it is.",
		migrate.Begun:      "This cluster runs Pando already.",
		migrate.Unknown:    "There is no verdict, because too few members answer.",
	}[r.Move]
	if len(r.Obstacles) > 0 && (r.Move == migrate.Live || r.Move == migrate.Stopped) {
		headline = fmt.Sprintf("This cluster is not ready for its %s move.", r.Move)
	}
	fmt.Fprintln(con.Out, headline)
	for _, reason := range r.Reasons {
		fmt.Fprintln(con.Out, "  -", reason)
	}
	printList(con, "What would behave differently (reference/compatibility.md has the rest):", r.Differences)
	printList(con, "Not checked:", r.Unchecked)
	fmt.Fprintln(con.Out, "Next:", r.Next)
}

// printList prints nothing for an empty list.
func printList[T any](con *console.Console, heading string, items []T) {
	if len(items) > 0 {
		fmt.Fprintln(con.Out, heading)
	}
	for _, item := range items {
		fmt.Fprintln(con.Out, "  -", item)
	}
}
