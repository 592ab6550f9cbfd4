package enroll

import (
	"os"
	"path/filepath"
	"testing"

	"pando/config"
)

func TestOnlyALostLogKeepsAMemberFromBeginning(t *testing.T) {
	for name, c := range map[string]struct {
		joiner, log, snapshots, begins bool
	}{
		"a joiner without a log":                    {joiner: true},
		"a joiner with an empty log":                {joiner: true, log: true, begins: true},
		"a joiner that was receiving a snapshot":    {joiner: true, log: true, snapshots: true, begins: true},
		"a first member without a log":              {},
		"a first member with an empty log":          {log: true, begins: true},
		"a first member whose log has been emptied": {log: true, snapshots: true},
	} {
		cfg := &config.Config{WALDir: t.TempDir(), SnapDir: t.TempDir()}
		for file, exists := range map[string]bool{
			filepath.Join(cfg.WALDir, "0.wal"): c.log, filepath.Join(cfg.SnapDir, "db"): c.snapshots,
		} {
			if !exists {
				continue
			}
			if err := os.WriteFile(file, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		id := Identity{start: Start{Config: cfg}, state: state{Begun: true}}
		if c.joiner {
			id.state.Place = &Place{ClusterID: 1, MemberID: 2}
		}
		if _, err := id.FirstPlace(); (err == nil) != c.begins {
			t.Errorf("%s: %v", name, err)
		}
	}
}
