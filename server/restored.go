package server

import (
	"errors"
	"fmt"
	"os"

	"go.uber.org/zap"

	"pando/backup"
	"pando/config"
	"pando/internal/datadir"
	"pando/raft"
)

// becomeRestored makes a member of a backup that `pando restore` has left in the data directory, with the members that the
// flags name. A crash on the way leaves the backup, or the member and the backup.
func becomeRestored(cfg *config.Config, log *zap.Logger) error {
	file, there := backup.Pending(cfg.DataDir)
	if !there {
		return nil
	}
	if _, err := os.Stat(datadir.InMember(cfg.DataDir)); err != nil {
		if cfg.JoinExisting || cfg.Discovery.URL+cfg.Discovery.SRV != "" {
			return fmt.Errorf("%w: %s waits to become a new cluster, whose members --initial-cluster has to name: remove it to join another one", raft.ErrDataDir, file)
		}
		if err := cfg.CheckBootstrap(noContext); err != nil {
			return err
		}
		r := backup.Restore{File: file, DataDir: cfg.DataDir, WALDir: cfg.WALDir, Name: cfg.Name, Members: cfg.InitialCluster, Token: clusterToken(cfg)}
		if err := r.Run(); err != nil {
			return errors.Join(raft.ErrDataDir, err)
		}
		log.Info("restored from a backup", zap.String("file", file))
	}
	return os.Remove(file)
}
