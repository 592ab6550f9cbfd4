package enroll

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/fsys"
	"pando/internal/ca"
)

// Contents is what a data directory holds, apart from certificates.
type Contents int

const (
	// Empty has no log.
	Empty Contents = iota
	// Backup has a backup that waits to become a new cluster.
	Backup
	// Data has the log of a member, or belongs to a proxy.
	Data
)

// Start describes a self-managed member that is about to start.
type Start struct {
	Config   *config.Config
	Contents Contents
	// Hosts returns the names and addresses under which the member may be reached now.
	Hosts func() []string
	// CanServe says what would keep the member from serving. It is asked before the cluster is.
	CanServe func() error
	Logger   *zap.Logger
}

// Identity is a member's certificates, and its place in the cluster.
type Identity struct {
	Dir   ca.Dir
	start Start
	state state
}

// Prepare makes the CA or joins a cluster if the member is new, and sees to it that the member has
// valid certificates. It may wait minutes for the cluster.
func Prepare(ctx context.Context, s Start) (*Identity, error) {
	cfg := s.Config
	id := &Identity{Dir: DirOf(cfg.DataDir), start: s}
	var err error
	id.state, err = readState(id.Dir)
	switch {
	case s.Contents == Data: // it needs no state, and writes it anew
		if err = id.checkOwnData(); err == nil {
			err = id.refuseCopy(ctx)
		}
	case err != nil:
	case s.Contents == Backup && cfg.Enrollment.Join != "":
		err = fmt.Errorf("%s has a restored backup, which becomes a new cluster: start this member with --init, "+
			"and the others with --join on empty directories", cfg.DataDir)
	case cfg.Enrollment.Join != "":
		err = id.join(ctx)
	default:
		err = id.found()
	}
	if err == nil {
		err = id.renewAtStart()
	}
	if err != nil {
		return nil, fsys.Advise(fsys.OS, err, cfg.DataDir)
	}
	if _, err := id.Dir.Authority(); err != nil { // or nobody would know until a renewal is due
		s.Logger.Warn("this member can neither renew its certificates nor admit a member: copy ca.key from another member",
			zap.Error(err))
	}
	if err := id.Dir.Protect(); err != nil {
		s.Logger.Warn("others can read a private key", zap.Error(err))
	}
	return id, nil
}

// checkOwnData refuses the data of another kind of cluster.
func (id *Identity) checkOwnData() error {
	cfg := id.start.Config
	issuer, err := id.Dir.Certificate(ca.CAPair)
	if errors.Is(err, fs.ErrNotExist) {
		if _, missing := os.Stat(id.restoredMark()); missing == nil && cfg.Enrollment.Init {
			return id.makeCA()
		}
		return fmt.Errorf("%s has the data of a cluster that was not made with --init or --join, so these flags are refused. "+
			"Start it as before, or give an empty --data-dir. To move its keys, `pando restore` a backup into an empty directory "+
			"and start that with --init. If only %s is lost, copy ca.crt and ca.key there from another member", cfg.DataDir, id.Dir)
	}
	if err != nil {
		return fmt.Errorf("%w. Every member has the same ca.crt: copy it from another one", err)
	}
	if t, err := parseToken(cfg.Enrollment.Join); err == nil && t.CA != ca.FingerprintOf(issuer) {
		id.start.Logger.Warn("the token of --join is for another cluster, and is ignored: this member stays in the cluster of its data")
	}
	return nil
}

// found prepares the first member of a cluster. A CA that is there already is kept.
func (id *Identity) found() error {
	cfg := id.start.Config
	switch {
	case id.start.Contents == Backup:
		id.state = state{}
	case id.state.Begun:
		return fmt.Errorf("%s has a member's certificates, but its data is gone. To come back into its cluster, start it with "+
			"--join TOKEN in place of --init. To begin a new, empty cluster, remove %s", cfg.DataDir, id.Dir)
	case id.state.Place != nil && cfg.Enrollment.Init:
		return fmt.Errorf("this member has begun to join a cluster: start it with --join, or remove %s to begin a new one", id.Dir)
	}
	if given, _ := os.ReadDir(string(id.Dir)); len(given) > 0 {
		if _, err := id.Dir.Authority(); err != nil {
			return fmt.Errorf("%w. Give both ca.crt and ca.key, or remove %s to get a new CA", err, id.Dir)
		}
		id.start.Logger.Info("the cluster keeps the CA that was found", zap.String("dir", string(id.Dir)))
		return nil
	}
	return id.makeCA()
}

func (id *Identity) restoredMark() string { return filepath.Join(string(id.Dir), config.RestoredMark) }

func (id *Identity) makeCA() error {
	a, err := ca.New(time.Now())
	if err != nil {
		return err
	}
	if err := id.Dir.Create(a, nil); err != nil {
		return err
	}
	id.start.Logger.Info("made the cluster's CA", zap.String("dir", string(id.Dir)))
	return nil
}

// join asks for a place, also if a start that crashed got one: that place may have been removed
// since, and asking again replaces it. It is used only if the token has become useless meanwhile.
func (id *Identity) join(ctx context.Context) error {
	cfg := id.start.Config
	if err := errors.Join(id.start.CanServe(), canCreate(cfg.DataDir)); err != nil {
		return err
	}
	token, err := ReadToken(cfg.Enrollment.Join)
	var w *welcome
	if err == nil {
		w, err = newJoiner(token, cfg, id.start.Logger).join(ctx)
	}
	if err != nil && id.state.Place != nil && !id.state.Begun && (token == nil || refusesToken(err)) {
		id.start.Logger.Info("joining with the admission of an earlier start", zap.NamedError("token", err))
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot join: %w", err)
	}
	a, err := ca.Parse(w.Certificate, w.Key)
	if err != nil {
		return fmt.Errorf("cannot join: the CA that the cluster sent: %w", err)
	}
	id.state = state{Place: &w.Place}
	return id.Dir.Create(a, map[string][]byte{stateName: id.state.encode()})
}

// canCreate says why no file could be made in a directory that may not exist yet.
func canCreate(dir string) error {
	for {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return fsys.Writable(dir)
		}
		dir = filepath.Dir(dir)
	}
}

// Place is what the member was told when it joined. It is nil for the first member, and once the
// member has caught up.
func (id *Identity) Place() *Place { return id.state.Place }

// FirstPlace is Place for a member that is about to begin its log. It refuses one that has lost a log,
// and so may have promised what it no longer knows. A log that a crash has left without entries is
// not lost.
func (id *Identity) FirstPlace() (*Place, error) {
	cfg := id.start.Config
	// A joiner may have parts of its first snapshot. Any other member with such files has had entries.
	cutShort := hasFile(cfg.WALDir, ".wal") && (id.state.Place != nil || !hasFile(cfg.SnapDir, ""))
	if id.state.Begun && !cutShort || id.state.Place == nil && cfg.Enrollment.Join != "" {
		return nil, fmt.Errorf("this member's log is missing from %s. If it is lost, empty %s and start with --join TOKEN", cfg.WALDir, cfg.DataDir)
	}
	return id.state.Place, nil
}

// hasFile reports whether a directory has an entry whose name ends with the suffix.
func hasFile(dir, suffix string) bool {
	entries, _ := os.ReadDir(dir) // one that is missing has none
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), suffix) })
}

// Begin records durably that the member has a log, and where clients on this machine reach it. It
// comes before the member talks to others.
func (id *Identity) Begin(endpoint string) error {
	before := id.state
	id.state.Begun, id.state.Endpoint, id.state.PeerURLs = true, endpoint, id.peerURLs()
	if id.state == before {
		return nil
	}
	_ = os.Remove(id.restoredMark()) // it is still there if the old CA was given
	err := id.state.write(id.Dir)
	if err != nil && before.Begun { // a member starts on a full disk, too
		id.start.Logger.Warn("cannot record the member's new address for `pando env`", zap.Error(err))
		return nil
	}
	return err
}

// CaughtUp drops the Place: the log knows the members now.
func (id *Identity) CaughtUp() {
	if id.state.Place == nil {
		return
	}
	id.state.Place = nil
	if err := id.state.write(id.Dir); err != nil {
		id.start.Logger.Warn("cannot record that joining is complete", zap.Error(err))
	}
}
