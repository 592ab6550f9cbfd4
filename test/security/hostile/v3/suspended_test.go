//go:build long

package v3

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestSuspendedClientsDoNotHoldUpAShutdown(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w)
		g.flood(g.ctx, 1, 1, watchMethod, g.encode(watchBig(0, false)))
		g.fill(12)
		fmt.Fprint(server.Dial(t, g.Endpoint), "PRI * HTTP/2.0\r\n\r\n")
		g.flood(g.ctx, 1, 1, rangeMethod, g.encode(allBig))
		g.flood(g.ctx, 1, 1, snapshotMethod, g.encode(&pb.SnapshotRequest{}))
		must.Succeed(t, g.Stop())
		g.Said(t, "stopped: everything")
	})
}

// outgrowReader writes until the reader of a 20 MiB database is disconnected. That is due at half the
// way to the quota of 100 MB, but the server polls for it. So the writes end soon after that mark.
func (g *rig) outgrowReader() {
	g.t.Helper()
	disconnected := func() bool { return g.metric("pando_budget_disconnected_total") > 0 }
	for written := 0; written < 45 && !disconnected(); written++ {
		g.fill(1)
	}
	server.Until(g.t, "the reader is disconnected", disconnected)
}

func TestAnUnreadSnapshotDoesNotHoldUpWrites(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small, "--quota-backend-bytes=100000000")
		g.fill(20)
		g.withstand(smallCap, func(ctx context.Context) {
			g.flood(ctx, 1, 1, snapshotMethod, g.encode(&pb.SnapshotRequest{}))
			_, err := g.good.Defragment(ctx, g.Endpoint)
			g.mustName("a snapshot of the database is being sent", fmt.Sprint(err))
			g.outgrowReader()
			server.Eventually(t, "the database is defragmented", func() error {
				_, err := g.good.Defragment(ctx, g.Endpoint)
				return err
			})
		})
	})
}

func TestAnUnreadBackupDoesNotHoldUpWrites(t *testing.T) {
	t.Parallel()
	g := newRig(t, plain, small, "--quota-backend-bytes=100000000")
	g.fill(20)
	g.withstand(smallCap, func(ctx context.Context) {
		defer server.Open(t, g.web, g.Endpoint+"/v2/snapshot").Body.Close()
		_, err := g.good.Defragment(ctx, g.Endpoint)
		g.mustName("a snapshot of the database is being sent", fmt.Sprint(err))
		g.outgrowReader()
	})
}

func TestASnapshotNeedsNoQuorum(t *testing.T) {
	t.Parallel()
	members := cluster.Start(t, cluster.Options{Size: 2, Direct: true}).Members()
	ctx := server.Context(t)
	survivor := connect(t, members[0].Endpoint, nil)
	_, err := survivor.Put(ctx, "k", "the last write")
	must.Succeed(t, err)
	save := func() {
		t.Helper()
		saved, err := survivor.SnapshotWithVersion(ctx)
		must.Succeed(t, err)
		defer saved.Snapshot.Close()
		if file, err := io.ReadAll(saved.Snapshot); !strings.Contains(string(file), "the last write") {
			t.Error("the snapshot lacks the key:", err)
		}
	}
	members[1].Kill()
	save()
	members[0].Kill()
	members[0].Launch()
	save()
}
