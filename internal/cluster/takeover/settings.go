package takeover

import (
	"pando/config"
	"pando/fsys"
	"pando/raft/wal"
)

// CheckSettings refuses settings that would leave etcd's data behind, or expose that data.
func CheckSettings(cfg *config.Config) error {
	if err := cfg.CheckNewMember(); err != nil {
		return err
	}
	return CheckPorts(cfg)
}

// CheckPorts returns the refusal of Config.CheckTakeover if etcd 3 has written the member's log.
// Only the log tells etcd's directory from a directory of Pando 1.0.0, which has no file of its own.
func CheckPorts(cfg *config.Config) error {
	refusal := cfg.CheckTakeover()
	if refusal == nil {
		return nil
	}
	byEtcd3, _ := wal.Etcd3(fsys.OS, cfg.WALDir) // the start reports a log that cannot be read
	if !byEtcd3 {
		return nil
	}
	return refusal
}
