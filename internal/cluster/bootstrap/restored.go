package bootstrap

import (
	"context"
	"errors"
	"os"

	"go.uber.org/zap"

	"pando/backup"
	"pando/internal/host/datadir"
	"pando/raft"
)

// becomeRestored makes a member of a backup that `pando restore` has left in the data directory, with the members that the
// flags name. A crash on the way leaves the backup, or the member and the backup.
func (s *Start) becomeRestored(ctx context.Context) error {
	cfg := s.Config
	file, there := backup.Pending(cfg.DataDir)
	if !there {
		return nil
	}
	if _, err := os.Stat(datadir.InMember(cfg.DataDir)); err != nil {
		f := s.Facts()
		f.Holds = Backup
		if err := Decide(f).Err(); err != nil {
			return err
		}
		if err := cfg.CheckBootstrap(ctx); err != nil {
			return err
		}
		r := backup.Restore{File: file, DataDir: cfg.DataDir, WALDir: cfg.WALDir, Name: cfg.Name, Members: cfg.InitialCluster, Token: clusterToken(cfg)}
		if err := r.Run(); err != nil {
			return errors.Join(raft.ErrDataDir, err)
		}
		s.Owner = datadir.MemberData
		s.log.Info("restored from a backup", zap.String("file", file))
	}
	return os.Remove(file)
}
