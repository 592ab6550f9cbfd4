//go:build long

package v3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The database is larger than what the server may take. No request makes it read all of it at once.
func TestADatabaseLargerThanTheMemory(t *testing.T) {
	const values, tight = 240, 240 << 20
	g := newRig(t, plain, "--memory-limit=128")
	g.fill(values)
	_, err := g.good.Put(g.ctx, "big/last", "short")
	must.Succeed(t, err)
	_, err = g.fetch("PUT", "/v2/shares/s", "")
	must.Succeed(t, err)

	t.Log("comparisons")
	g.withstand(tight, func(ctx context.Context) {
		c := connect(t, g.Endpoint, nil)
		all, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Version("big/"), "=", 1).WithPrefix()).Commit()
		must.Succeed(t, err)
		notLast := clientv3.Compare(clientv3.Value("big/"), "!=", "short").WithPrefix()
		written, err := c.Txn(ctx).If(notLast).Then(clientv3.OpPut("/s/k", "")).Commit()
		must.Succeed(t, err)
		if !all.Succeeded || written.Succeeded {
			t.Errorf("the comparisons say %v and %v", all.Succeeded, written.Succeeded)
		}
	})

	t.Log("history")
	g.withstand(tight, func(ctx context.Context) {
		seen := 0
		for r := range connect(t, g.Endpoint, nil).Watch(ctx, "big/", clientv3.WithPrefix(), clientv3.WithRev(1)) {
			for _, e := range r.Events {
				if want := fmt.Sprintf("big/%03d", seen); seen < values && string(e.Kv.Key) != want {
					t.Errorf("%s in place of %s", e.Kv.Key, want)
				}
				if seen++; seen > values {
					return
				}
			}
		}
		t.Errorf("the watch has ended after %d events", seen)
	})
}

// Each connection begins the largest frame that it may, and then says nothing.
func TestIdleConnections(t *testing.T) {
	for _, w := range []way{plain, secured} {
		t.Run(w.name, func(t *testing.T) {
			g := newRig(t, w, "--memory-limit=128")
			g.withstand(250<<20, func(ctx context.Context) {
				for range map[way]int{plain: 4000, secured: 400}[w] {
					conn := server.Dial(t, g.Endpoint)
					context.AfterFunc(ctx, func() { conn.Close() })
					g.beginFrame(conn)
				}
			})
			if w == plain {
				g.AwaitLog(t, "too many gRPC connections (--max-streams)")
			}
		})
	}
}

// beginFrame sends all but the last byte of a frame. A connection that is refused ends earlier.
func (g *rig) beginFrame(conn net.Conn) {
	if g.tls {
		conn = tls.Client(conn, &tls.Config{RootCAs: g.trust.RootCAs, ServerName: "127.0.0.1", NextProtos: []string{"h2"}})
	}
	framer := http2.NewFramer(conn, conn)
	_, _ = conn.Write([]byte(http2.ClientPreface))
	_ = framer.WriteSettings()
	first, _ := framer.ReadFrame()
	size := uint32(16 << 10)
	if settings, ok := first.(*http2.SettingsFrame); ok {
		offered, _ := settings.Value(http2.SettingMaxFrameSize)
		size = max(size, offered)
	}
	const unknownType = 0xfe
	head := []byte{byte(size >> 16), byte(size >> 8), byte(size), unknownType, 0, 0, 0, 0, 0}
	_, _ = conn.Write(append(head, make([]byte, size-1)...))
}

// A watch sees the same whether mvcc reads its history or, with little memory, its stream does.
func TestHistoryInParts(t *testing.T) {
	var all [2]string
	for i, flags := range [][]string{nil, {memoryFlag + "=4"}} {
		g := newRig(t, plain, flags...)
		g.fill(4) // revisions 2 to 5
		must.Return(t)(g.good.Txn(g.ctx).Then(clientv3.OpPut("a", "1"), clientv3.OpPut("big/001", mebibyte), clientv3.OpPut("c", "1")).Commit())
		must.Return(t)(g.good.Delete(g.ctx, "a", clientv3.WithRange("big/002")))
		must.Return(t)(g.good.Compact(g.ctx, 3))
		if r := <-g.good.Watch(g.ctx, "a", clientv3.WithRev(2)); r.CompactRevision != 3 {
			t.Errorf("a watch of compacted revisions gets %+v", r)
		}
		for _, options := range [][]clientv3.OpOption{
			nil, {clientv3.WithFromKey()}, {clientv3.WithRange("big/003"), clientv3.WithPrevKV()},
			{clientv3.WithFromKey(), clientv3.WithFilterDelete()},
		} {
			events := g.good.Watch(g.ctx, "a", append(options, clientv3.WithRev(3))...)
			live, err := g.good.Put(g.ctx, "a", "live")
			must.Succeed(t, err)
			for at := int64(0); at < live.Header.Revision; {
				r := <-events
				must.Succeed(t, errors.Join(r.Err(), g.ctx.Err()))
				for _, e := range r.Events {
					at = e.Kv.ModRevision
					all[i] += fmt.Sprintln(e.Type, string(e.Kv.Key), at, e.Kv.Version, len(e.Kv.Value), len(e.PrevKv.GetValue()))
				}
			}
		}
	}
	if all[0] != all[1] {
		t.Errorf("from mvcc:\n%sin parts:\n%s", all[0], all[1])
	}
}
