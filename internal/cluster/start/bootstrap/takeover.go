package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"pando/config"
	"pando/internal/backup"
	"pando/internal/cluster/etcd3"
	"pando/internal/host/datadir"
	"pando/internal/v3db"
	"pando/raft/recovery"
	"pando/raft/wal"
	"pando/store"
)

// beforeTakeOver asks the other members what they run, before etcd's directory is touched. A database
// or log that cannot be read is left to the takeover, which says why.
func (s *Start) beforeTakeOver(ctx context.Context, n Network, database string) error {
	if err := (backup.Directory{DataDir: s.Config.DataDir, WALDir: s.Config.WALDir}).RefuseHalfRestored(); err != nil {
		return fmt.Errorf("%w: %s: %w", recovery.ErrDataDir, s.Config.DataDir, err)
	}
	members, auth, err := v3db.StoredMembers(database)
	if err != nil || s.Config.ForceNewCluster {
		return nil
	}
	owner, _, err := wal.Owner(s.disk, s.Config.WALDir)
	if err != nil || owner.ClusterID == 0 {
		return nil
	}
	self := findByURLs(ctx, members, s.Config.AdvertisePeer)
	if self < 0 {
		self = slices.IndexFunc(members, func(m store.Member) bool { return m.Name == s.Config.Name })
	}
	start := etcd3.Arrival{Cluster: owner.ClusterID, Others: members, Database: database, NeedsRights: auth}
	if self >= 0 {
		start.NeedsRights = auth && members[self].Role != store.RoleStandby
		start.Others = slices.Delete(members, self, self+1)
	}
	return cmp.Or(n.Etcd3.Survey(ctx, start), ctx.Err())
}

// refuseV2InV3 refuses to take over a directory in which etcd has kept its v2 keys as v3 keys:
// v2 clients would find none of them. Nothing has been changed then.
func refuseV2InV3(cfg *config.Config) error {
	prefix := cfg.APIs.V2InV3
	if prefix == "" || cfg.APIs.V2Off || WasTakenOver(cfg) {
		return nil
	}
	emulated, found := regexp.MustCompile(`^/\d{3,}/k/`), 0
	// A database that is missing has no keys, and one that is damaged is reported by the start.
	_, _ = v3db.Survey(filepath.Join(cfg.SnapDir, datadir.Database), func(key string, _ int) {
		if len(key) > len(prefix) && key[:len(prefix)] == prefix && emulated.MatchString(key[len(prefix):]) {
			found++
		}
	})
	if found == 0 {
		return nil
	}
	return fmt.Errorf("%w: etcd has kept its v2 keys as v3 keys here (--experimental-enable-v2v3=%s), and pando does not serve "+
		"them in v2. While etcd runs, save them with `pando --no-sync export`; then start pando without that setting, and `pando import` them",
		recovery.ErrDataDir, prefix)
}

// WasTakenOver reports whether a Pando has put a directory of etcd 3 aside here.
func WasTakenOver(cfg *config.Config) bool {
	_, err := os.Stat(filepath.Join(cfg.DataDir, datadir.Member+datadir.KeptSuffix))
	return err == nil
}
