package rollcall

import (
	"context"
	"testing"
	"testing/synctest"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/test/harness/inprocess"
)

// A stop can reach Listen before it reaches Run. A select would then choose at random, so the test repeats.
func TestStoppedFounderHasNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, log := t.TempDir(), zap.NewNop()
		mark := founding.Load(fsys.OS, dir, log)
		inprocess.Must(t, mark.Reset(true))
		watch := NewEarlierClusterWatch(&bootstrap.Start{Config: &config.Config{}, Mark: mark}, nil, nil, peer.Client{}, log)
		go wait.For(t.Context(), watch.listened) // as Run does; synctest waits for it
		synctest.Wait()
		hasServed := func() bool { return !founding.Load(fsys.OS, dir, log).FoundedAlone() }

		stopped, stop := context.WithCancel(t.Context())
		stop()
		for range 30 {
			inprocess.Must(t, watch.Listen(stopped, listenTime))
		}
		if hasServed() {
			t.Fatal("a founder that was stopped would not listen at its next start")
		}
		inprocess.Must(t, watch.Listen(t.Context(), listenTime))
		if !hasServed() {
			t.Error("a founder that serves would listen again")
		}
	})
}
