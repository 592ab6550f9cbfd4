package backup

import (
	"testing"

	"pando/store"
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
