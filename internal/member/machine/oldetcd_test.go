package machine

import (
	"testing"

	"pando/store"
)

// TestStoppedMoveFromOldEtcdKeepsV3sRules: otherwise a member of 1.8.0 would come to other keys.
func TestStoppedMoveFromOldEtcdKeepsV3sRules(t *testing.T) {
	for version, whenStopped := range map[string]bool{"3.3.0": false, "3.4.0": true} {
		log := newLog(store.LevelEtcd, version)
		r := boot(t, log, disk{})
		r.mustCatchUp()
		etcdRules := r.Database().Options().EtcdRules
		if etcdRules() != whenStopped {
			t.Errorf("%s: a stopped move has etcd's rules: %t", version, etcdRules())
		}
		log.v2(store.MarkBesideEtcd3())
		r.mustCatchUp()
		if !etcdRules() {
			t.Errorf("%s: a live move lacks etcd's rules", version)
		}
	}
}
