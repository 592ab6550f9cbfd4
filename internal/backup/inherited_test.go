package backup

import (
	"testing"

	"pando/internal/security/access"
	"pando/store"
	"pando/test/harness/fixtures"
)

// TestRestoreInheritsNothingFromOldEtcd: a restriction would lock out clients without a certificate.
func TestRestoreInheritsNothingFromOldEtcd(t *testing.T) {
	for version, want := range map[string]bool{"3.3.0": false, "3.4.0": true} {
		r := &replay{scratch: t.TempDir()}
		r.begin()
		r.store.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: version})
		r.store.Apply(2, 1, store.MarkBesideEtcd3())
		r.store.Publish(2, 1)
		if got := r.inherited(); (len(got) > 0) != want {
			t.Errorf("%s: %v", version, got)
		}
	}
}

func TestSnapshotOfOldEtcdDemandsNoCertificates(t *testing.T) {
	for version, want := range map[string]bool{"3.1.16": false, "3.3.15": false, "3.4.23": true} {
		r := &replay{scratch: t.TempDir()}
		r.begin()
		file := fixtures.Unpack(t, "etcd-"+version+"-both.tar.gz") + "/data/member/snap/db"
		if _, err := (&Restore{SkipHashCheck: true}).read(file, r.store); err != nil {
			t.Fatal(err)
		}
		r.store.Publish(1, 1)
		_, missing := r.store.View().Lookup(access.ClientCertificates.Command().Path)
		if demanded := missing == nil; demanded != want {
			t.Errorf("%s: certificates are demanded: %t", version, demanded)
		}
	}
}
