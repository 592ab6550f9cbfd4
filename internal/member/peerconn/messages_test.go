//go:build long

package peerconn

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/test/harness/inprocess"
)

// A sole voter may be an old copy, whose entries would make its former learners exit.
func TestSoleVoterSendsNothingBeforeItsRollCall(t *testing.T) {
	m, checked := inprocess.Start(t), make(chan struct{})
	l := New(m.Member, founding.Load(fsys.OS, m.Config.DataDir, m.Log))
	inprocess.Must(t, l.Start(Options{Checked: checked, TLS: noCertificates(t), Log: m.Log}))
	defer l.Stop()
	sends := func() bool {
		l.Send([]*raftpb.Message{{Type: raftpb.MsgApp.Enum(), To: new(uint64(2))}})
		sent, _ := l.Stats.Traffic()
		return sent.Count > 0
	}
	if sends() {
		t.Error("an append was sent before the roll call")
	}
	close(checked)
	if !sends() {
		t.Error("no append was sent after the roll call")
	}
}
