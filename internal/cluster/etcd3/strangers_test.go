package etcd3

import (
	"net/http"
	"testing"

	"pando/internal/v3db"
	"pando/store"
	"pando/test/harness/inprocess"
)

// TestStrangerIsNoEtcd: a server of another cluster has taken the address of an etcd, and says yes to everything.
func TestStrangerIsNoEtcd(t *testing.T) {
	m := inprocess.Serving(t)
	m.Add(2)
	etcd := store.Member{ID: 2, PeerURLs: inprocess.URLs(2)}
	stranger := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Etcd-Cluster-ID", "bad")
		writeJSON(w, Program{Server: "3.5.33", Cluster: "3.5.0"})
	})
	e := New(Options{Cluster: m.Compat, Member: m, Client: inprocess.Hosts{"m2.invalid:2380": stranger}.Client(), Logger: m.Log})
	m.Compat.Hear("3.5")
	e.programs[etcd.ID] = Program{Server: "3.5.3", Cluster: "3.5.0"}

	_, err := e.Greet(t.Context(), etcd.PeerURLs[0])
	expect(t, "a message", err, "cluster ID mismatch")
	expect(t, "enabling passwords", e.RightsDiffer(), ErrRights.Error())
	expect(t, "a promotion", e.AskToPromote(t.Context(), etcd.ID, 3, ""), "cluster ID mismatch")
	if hashes := e.hashesAt(t.Context(), []store.Member{etcd}, v3db.KeyHash{}); len(hashes) > 0 {
		t.Errorf("the stranger's hash counts: %v", hashes)
	}
}
