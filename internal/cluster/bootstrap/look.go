package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"pando/backup"
	"pando/internal/history/autobackup"
	"pando/internal/host/datadir"
	"pando/raft"
)

// owner says whether a data directory is a member's or a proxy's, by the names in it. It returns
// datadir.Foreign for neither.
func owner(dir string, log *zap.Logger) (datadir.Kind, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // which opening it explains
		return 0, fmt.Errorf("%w: %w", raft.ErrDataDir, err)
	}
	names := map[datadir.Kind][]string{}
	for _, e := range entries {
		kind := datadir.KindOf(e.Name())
		names[kind] = append(names[kind], e.Name())
	}
	if n := len(names[datadir.Foreign]); n > 0 {
		log.Warn("ignoring what does not belong in the data directory",
			zap.String("data-dir", dir), zap.Int("number", n), zap.Strings("names", names[datadir.Foreign][:min(n, 10)]))
	}
	switch member, proxy := names[datadir.MemberData] != nil, names[datadir.ProxyData] != nil; {
	case member && proxy:
		return 0, fmt.Errorf("%w: invalid datadir. Both member and proxy directories exist in %s: "+
			"move away the one that is not to be started", raft.ErrDataDir, dir)
	case proxy:
		return datadir.ProxyData, nil
	case member:
		return datadir.MemberData, nil
	}
	return datadir.Foreign, nil
}

// Facts looks at the directory and the flags. It changes nothing.
func (s *Start) Facts() Facts {
	cfg := s.Config
	f := Facts{
		Directory: Directory{
			Path: cfg.DataDir, WALPath: cfg.WALDir, LogFiles: filesIn(cfg.WALDir, ".wal") != nil, SnapFiles: filesIn(cfg.SnapDir, "") != nil,
		},
		Flags: Flags{
			SelfManaged: cfg.SelfManaged(), Init: cfg.Enrollment.Init, Token: cfg.Enrollment.Join != "",
			Existing: cfg.JoinExisting, Discovery: cfg.Discovery.URL+cfg.Discovery.SRV != "", Force: cfg.ForceNewCluster,
		},
	}
	f.Alone = len(cfg.InitialCluster) == 1 && !f.Discovery
	if s.Identity != nil {
		f.Traces = s.Identity.Traces()
	}
	s.lookAtRepairs(&f)
	// A crash of a self-managed member's first start may leave directories without files.
	if f.LogFiles || f.SnapFiles || s.Owner == datadir.ProxyData || s.Owner == datadir.MemberData && !f.HasCA {
		f.Holds = Data
		return f
	}
	if _, there := backup.Pending(cfg.DataDir); there {
		f.Holds = Backup
	}
	_, missing := os.Stat(filepath.Join(cfg.DataDir, datadir.Restoring))
	f.HalfRestored = missing == nil
	if cfg.DataDirIsDefault() {
		f.Neighbours = datadir.Neighbours(cfg.DataDir)
		f.SelfManagedNeighbours = slices.DeleteFunc(slices.Clone(f.Neighbours), func(dir string) bool { return !datadir.IsSelfManaged(dir) })
	}
	f.Neighbours = append(f.Neighbours, datadir.MovedAside(cfg.DataDir)...)
	f.OwnBackup, f.OtherBackup = autobackup.Newest(cfg.Backups.Dir, cfg.Name)
	return f
}
