package etcd3

import (
	"slices"

	"pando/config"
	"pando/internal/backup"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/store/compat"
)

// CheckSettings refuses settings that would leave etcd's data behind, or expose that data.
func CheckSettings(cfg *config.Config) error {
	if err := cfg.CheckNewMember(); err != nil {
		return err
	}
	return CheckPorts(cfg)
}

// CheckPorts returns the refusal of Config.CheckTakeover if etcd has written the member's log.
// Only the log tells etcd's directory from a directory of Pando 1.0.0, which has no file of its own.
func CheckPorts(cfg *config.Config) error {
	refusal := cfg.CheckTakeover()
	if refusal == nil || !writtenByEtcd(cfg) {
		return nil
	}
	return refusal
}

// writtenByEtcd is false for a log that cannot be read, which the start reports. The log of etcd 2.3 has
// Pando's format, so it has to be replayed.
func writtenByEtcd(cfg *config.Config) bool {
	if byEtcd3, err := wal.Etcd3(fsys.OS, cfg.WALDir); byEtcd3 || err != nil {
		return byEtcd3
	}
	found, err := backup.Directory{DataDir: cfg.DataDir, WALDir: cfg.WALDir}.Inspect(backup.Visitor{})
	if err != nil {
		return false
	}
	return slices.ContainsFunc(found.Members, compat.IsEtcd) && !slices.ContainsFunc(found.Members, compat.IsPando)
}
