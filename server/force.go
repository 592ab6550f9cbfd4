package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/datadir"
	"pando/internal/equal/verdict"
	"pando/raft"
	"pando/raft/recovery"
	"pando/store"
)

// --force-new-cluster is easily forgotten in a unit file, and would then throw out the members of
// the rebuilt cluster at the next start. So it acts once: a file says that the last start had the
// flag, too. That also holds after a power cut, when no other member answers yet. And it is refused
// while the cluster has a quorum.

func forcedFile(cfg *config.Config) string { return datadir.InMember(cfg.DataDir, datadir.Forced) }

// forceOnce returns the configuration without --force-new-cluster if the last start had that flag.
func forceOnce(cfg *config.Config, log *zap.Logger) *config.Config {
	if !cfg.ForceNewCluster {
		return cfg
	}
	if _, err := os.Stat(forcedFile(cfg)); err != nil {
		return cfg
	}
	log.Warn("ignoring --force-new-cluster, which has already acted: remove it from the settings. " +
		"To force a new cluster again, remove the file " + forcedFile(cfg))
	without := *cfg
	without.ForceNewCluster = false
	return &without
}

// noteForce durably records whether this start had the flag. The data directory is locked.
func noteForce(cfg *config.Config, log *zap.Logger) {
	disk, name := hostFS(), forcedFile(cfg)
	var err error
	if cfg.ForceNewCluster {
		err = os.WriteFile(name, nil, 0o600) // empty, so the directory's sync is enough
	} else if err = disk.Remove(name); errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = disk.SyncDir(filepath.Dir(name))
	}
	if err != nil {
		log.Warn("cannot record whether this start had --force-new-cluster", zap.Error(err))
	}
}

// refuseForce is raft.Config.BeforeForce. It refuses if this member and those that answer are a quorum.
func (s *server) refuseForce(c recovery.Abandoned) error {
	if v, err := verdict.Load(s.cfg.DataDir); err == nil && v != nil && v.Own().Quarantined() {
		return nil // the operator overrules the majority
	}
	var self, others []store.Member
	for _, m := range s.membersOf(c) {
		if m.ID == c.MemberID {
			self = append(self, m)
		} else {
			others = append(others, m)
		}
	}
	client := s.certs.peerClient(probeTimeout)
	var answering []string
	votes := 0
	for id, list := range rollCall(s.life, client, c.ClusterID, others) {
		if slices.ContainsFunc(list, func(m store.Member) bool { return m.ID == c.MemberID }) {
			answering = append(answering, raft.FormatID(id))
			if slices.Contains(c.Voters, id) {
				votes++
			}
		}
	}
	if slices.Contains(c.Voters, c.MemberID) {
		votes++
	}
	// If this member answers although it is not running, the directory is a copy, and nobody is thrown out.
	if len(answering) == 0 || votes <= len(c.Voters)/2 || len(rollCall(s.life, client, c.ClusterID, self)) > 0 {
		return nil
	}
	slices.Sort(answering)
	return fmt.Errorf("--force-new-cluster is refused: the cluster has a quorum, and these members answer: %v. "+
		"Start without the flag, or stop them first", answering)
}

// membersOf finds the peer URLs of the members in the restored snapshot and in the log.
func (s *server) membersOf(c recovery.Abandoned) (members []store.Member) {
	_, restored := s.store.Members()
	for _, id := range slices.Concat(c.Voters, c.Learners) {
		m := store.Member{ID: id}
		for _, before := range restored() {
			if before.ID == id {
				m = before
			}
		}
		var logged struct{ PeerURLs []string }
		if json.Unmarshal(c.Contexts[id], &logged) == nil && len(logged.PeerURLs) > 0 {
			m.PeerURLs = logged.PeerURLs
		}
		members = append(members, m)
	}
	return members
}
