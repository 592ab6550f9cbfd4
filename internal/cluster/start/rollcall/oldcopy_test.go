package rollcall

import (
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/internal/network/peer"
	"pando/test/harness/inprocess"
	"pando/test/harness/need"
)

// Each case changes one fact about an old copy or its caller. The server then has to keep serving.
func TestOldCopyNeedsEverySign(t *testing.T) {
	var l *EarlierClusterWatch
	var r peer.Reply
	isOldCopy := func() bool { return l.mayBeOldCopy() && l.isOutdatedBy(r) }
	resumeFounding := func() {
		inprocess.Must(t, l.start.Mark.Reset(true))
		l.start.Mark.SetBlank(false)
	}
	for name, change := range map[string]func(){
		"the start continues a founding":   resumeFounding,
		"the log was empty":                func() { l.start.Empty = true },
		"the directory is blank":           func() { l.start.Mark.SetBlank(true) },
		"the start was forced":             func() { l.start.Config.ForceNewCluster = true },
		"an earlier start was forced":      func() { inprocess.Must(t, l.start.Journal.KeepFounding(self.Mark)) },
		"the start was long ago":           func() { l.replayed = time.Now().Add(-oldCopyWindow) },
		"there is another voter":           func() { l.member = voting{voters: []uint64{1, 2}} },
		"the caller is of another cluster": func() { r.Cluster++ },
		"the caller has another mark":      func() { r.Mark = "B" },
		"the caller has no leader":         func() { r.Leader = 0 },
		"the caller follows this server":   func() { r.Leader = self.Member },
		"the caller is not ahead":          func() { r.Applied = l.start.LastEntry },
	} {
		r = from(2, self.Mark)
		r.Leader = 2
		l = resumedAlone(t, r.Applied-1)
		if !isOldCopy() {
			t.Fatal("an old copy keeps serving")
		}
		change()
		if isOldCopy() {
			t.Errorf("the server exits although %s", name)
		}
	}
}

// resumedAlone returns the EarlierClusterWatch of a sole voter that has just replayed its log.
func resumedAlone(t *testing.T, lastEntry uint64) *EarlierClusterWatch {
	cfg := &config.Config{DataDir: t.TempDir()}
	start := &bootstrap.Start{
		Config: cfg, LastEntry: lastEntry,
		Mark: founding.Load(fsys.OS, cfg.DataDir, zap.NewNop()), Journal: repair.OpenJournal(fsys.OS, cfg),
	}
	return &EarlierClusterWatch{start: start, member: voting{voters: []uint64{1}}, markAtStart: self.Mark, replayed: time.Now()}
}

// With --init, the flags need not have the address that the member has chosen.
func TestOldCopyFindsItselfByItsRecordedAddress(t *testing.T) {
	need.Long(t)
	m := monitorOf(t, inprocess.Serving(t), inprocess.Hosts{})
	l := &EarlierClusterWatch{start: m.start, member: m.member}
	for at, want := range map[uint64]bool{inprocess.First: true, 3: false} {
		listed := peer.Member{ID: at, Name: m.cfg.Name, PeerURLs: inprocess.URLs(at), ClientURLs: m.cfg.AdvertiseClient}
		if got := l.isListedIn(peer.Reply{Members: []peer.Member{listed, {ID: 2}}}); got != want {
			t.Errorf("a member at %s is taken for this server: %t", listed.PeerURLs, got)
		}
	}
}
