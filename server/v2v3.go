package server

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"pando/config"
	"pando/internal/host/datadir"
	"pando/raft"
	v3 "pando/v3"
)

// refuseV2InV3 refuses to take over a directory in which etcd has kept its v2 keys as v3 keys:
// v2 clients would find none of them. Nothing has been changed then.
func refuseV2InV3(cfg *config.Config) error {
	prefix := cfg.APIs.V2InV3
	if prefix == "" || cfg.APIs.V2Off || wasTakenOver(cfg) {
		return nil
	}
	emulated, found := regexp.MustCompile(`^/\d{3,}/k/`), 0
	// A database that is missing has no keys, and one that is damaged is reported by the start.
	_, _ = v3.Survey(filepath.Join(cfg.SnapDir, datadir.Database), func(key string, _ int) {
		if len(key) > len(prefix) && key[:len(prefix)] == prefix && emulated.MatchString(key[len(prefix):]) {
			found++
		}
	})
	if found == 0 {
		return nil
	}
	return fmt.Errorf("%w: etcd has kept its v2 keys as v3 keys here (--experimental-enable-v2v3=%s), and pando does not serve "+
		"them in v2. While etcd runs, save them with `pando --no-sync export`; then start pando without that setting, and `pando import` them",
		raft.ErrDataDir, prefix)
}

// wasTakenOver reports whether a Pando has put a directory of etcd 3 aside here.
func wasTakenOver(cfg *config.Config) bool {
	_, err := os.Stat(filepath.Join(cfg.DataDir, datadir.Member+datadir.KeptSuffix))
	return err == nil
}
