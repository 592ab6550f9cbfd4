package transport

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// file is what a sender opens: that many bytes of r.
func file(r io.Reader, size int64) func() (io.ReadCloser, int64, error) {
	return func() (io.ReadCloser, int64, error) { return io.NopCloser(r), size, nil }
}

func pandoPair(t *testing.T) (a, b *node) {
	nodes := startNodes(t, 2)
	nodes[0].SetKind(2, Pando)
	return nodes[0], nodes[1]
}

func TestSnapshotIsStreamed(t *testing.T) {
	const size = 100 << 20
	a, b := pandoPair(t)
	random := func() io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{7}), size) }
	want := sha256.New()
	if _, err := io.Copy(want, random()); err != nil {
		t.Fatal(err)
	}
	sent := snapshotMessage(1, 2)
	b.takeSnapshots(func(_ context.Context, m *raftpb.Message, r io.Reader) error {
		if !proto.Equal(m, sent) {
			t.Errorf("%v arrived in place of %v", m, sent)
		}
		got := sha256.New()
		n, err := io.Copy(got, r)
		if err != nil || n != size || !bytes.Equal(got.Sum(nil), want.Sum(nil)) {
			t.Errorf("%d bytes arrived, error %v", n, err)
		}
		return nil
	})
	if err := a.SendSnapshot(context.Background(), 2, sent, file(random(), size)); err != nil {
		t.Error(err)
	}
	if !receive(t, "the report", a.h.snapshots) {
		t.Error("it is reported as failed")
	}
}

// TestSnapshotFails: whatever goes wrong is the error of SendSnapshot, and reported, unless nothing could be sent.
func TestSnapshotFails(t *testing.T) {
	ten := func() (io.ReadCloser, int64, error) { return io.NopCloser(strings.NewReader("0123456789")), 10, nil }
	swallow := func(_ context.Context, _ *raftpb.Message, r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		return err
	}
	refuse := func(context.Context, *raftpb.Message, io.Reader) error { return errors.New("no room on the disk") }
	vote := &raftpb.Message{Type: raftpb.MsgVote.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(3))}
	full := snapshotMessage(1, 2)
	full.Snapshot.Data = []byte("store")
	for name, c := range map[string]struct {
		to      uint64
		m       *raftpb.Message
		open    func() (io.ReadCloser, int64, error)
		receive receiveFunc
		want    string
	}{
		"cannot open":     {2, snapshotMessage(1, 2), func() (io.ReadCloser, int64, error) { return nil, 0, errors.New("gone") }, swallow, "gone"},
		"refused":         {2, snapshotMessage(1, 2), ten, refuse, "no room on the disk"},
		"too short":       {2, snapshotMessage(1, 2), file(strings.NewReader("01234"), 10), swallow, ""},
		"sender invented": {2, snapshotMessage(4, 2), ten, swallow, errImpostor.body},
		"no snapshot":     {2, vote, ten, swallow, "not a snapshot message"},
		"with data":       {2, full, ten, swallow, "not a snapshot message"},
	} {
		a, b := pandoPair(t) // a request that has failed at its sender may still take the slot
		b.takeSnapshots(c.receive)
		err := a.SendSnapshot(context.Background(), c.to, c.m, c.open)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v", name, err)
		}
		if receive(t, "the report", a.h.snapshots) {
			t.Errorf("%s: reported as sent", name)
		}
	}
	a, b := pandoPair(t)
	if err := a.SendSnapshot(context.Background(), 3, snapshotMessage(1, 3), ten); !errors.Is(err, ErrNotPando) || len(a.h.snapshots) > 0 {
		t.Errorf("unknown peer: error %v, %d reports", err, len(a.h.snapshots))
	}
	for name, head := range map[string]string{"huge length": "\xff\xff\xff\xff\xff\xff\xff\xff", "garbage": "\x00\x00\x00\x00\x00\x00\x00\x02ab"} {
		awaitSlot(t, b)
		if status, text := answered(t, ask(t, b, http.MethodPost, "/raft/snapshot", nil, strings.NewReader(head))); status != 400 {
			t.Errorf("%s: %d %q", name, status, text)
		}
	}
}

// awaitSlot waits until the receiver of the snapshot before has ended: a sender does not always wait for it.
func awaitSlot(t *testing.T, n *node) {
	t.Helper()
	await(t, "the receiver of the one before to end", func() bool { return n.snapshot.offer(nil) == nil })
}

// TestSnapshotTriesAllURLs: one that nobody listens on does not matter.
func TestSnapshotTriesAllURLs(t *testing.T) {
	a, b := startNode(t, 1, "127.0.0.1:0"), startNode(t, 2, "127.0.0.1:0")
	if err := a.AddPeer(2, []string{"http://127.0.0.1:1", b.url}); err != nil {
		t.Fatal(err)
	}
	a.SetKind(2, Pando)
	b.takeSnapshots(func(_ context.Context, _ *raftpb.Message, r io.Reader) error {
		data, err := io.ReadAll(r)
		if string(data) != "0123456789" {
			t.Errorf("%q arrived", data)
		}
		return err
	})
	open := func() (io.ReadCloser, int64, error) { return io.NopCloser(strings.NewReader("0123456789")), 10, nil }
	if err := a.SendSnapshot(context.Background(), 2, snapshotMessage(1, 2), open); err != nil {
		t.Error(err)
	}
}

// TestSnapshotUnderWay: a second one is refused meanwhile, and Stop on either side ends the first.
func TestSnapshotUnderWay(t *testing.T) {
	for name, stop := range map[string]func(a, b *node){
		"sender stops":   func(a, _ *node) { a.Stop() },
		"receiver stops": func(_, b *node) { b.Stop() },
		"receiver dies":  func(_, b *node) { b.cut() },
	} {
		t.Run(name, func(t *testing.T) {
			check := leakCheck(t)
			a, b := pandoPair(t)
			begun, ended := make(chan struct{}, 1), make(chan error, 1)
			b.takeSnapshots(func(_ context.Context, _ *raftpb.Message, r io.Reader) error {
				begun <- struct{}{}
				_, err := io.Copy(io.Discard, r)
				ended <- err
				return err
			})
			sent := make(chan error, 1)
			go func() {
				sent <- a.SendSnapshot(context.Background(), 2, snapshotMessage(1, 2), file(zeros{}, 1<<40))
			}()
			receive(t, "the snapshot to begin", begun)
			if err := a.SendSnapshot(context.Background(), 2, snapshotMessage(1, 2), file(strings.NewReader("x"), 1)); err == nil ||
				!strings.Contains(err.Error(), errBusy.body) {
				t.Errorf("a second snapshot: %v", err)
			}
			stop(a, b)
			if receive(t, "the receiver", ended) == nil || receive(t, "the sender", sent) == nil {
				t.Error("half a snapshot counts as a whole one")
			}
			a.close()
			b.close()
			check()
		})
	}
}

// A sender vanishes in the middle of a snapshot, and leaves its connection open.
func TestSnapshotEndsTheOneBefore(t *testing.T) {
	t.Parallel()
	a, b := pandoPair(t)
	begun, ended := make(chan struct{}, 1), make(chan error, 1)
	var calls atomic.Int32
	b.takeSnapshots(func(ctx context.Context, m *raftpb.Message, r io.Reader) error {
		defer calls.Add(-1)
		if calls.Add(1) > 1 {
			t.Error("two snapshots are received at once")
		}
		if m.GetFrom() == 1 {
			return nil
		}
		begun <- struct{}{}
		_, err := io.Copy(io.Discard, r)
		ended <- err
		return err
	})
	inTerm := func(from, term uint64) *raftpb.Message {
		return mutate(snapshotMessage(from, 2), func(m *raftpb.Message) { m.Term = &term })
	}
	stream := func(term uint64) bool {
		defer drain(a.h.snapshots)
		return a.SendSnapshot(t.Context(), 2, inTerm(1, term), file(strings.NewReader("x"), 1)) == nil
	}
	for name, next := range map[string]func() bool{
		"a later term": func() bool { return stream(301) },
		"a later term of etcd 2.3": func() bool {
			status, _ := post(t, b, inTerm(1, 301))
			return status == http.StatusNoContent
		},
		"the same term": func() bool {
			b.snapshot.offer(nil).body.waiting.Store(new(time.Now().Add(-2 * ackTimeout)))
			return stream(300)
		},
	} {
		awaitSlot(t, b)
		beginSnapshot(t, b, inTerm(3, 300))
		receive(t, "the first snapshot", begun)
		await(t, "the stall", func() bool { return b.snapshot.offer(nil).body.stalledFor() > 0 })
		if stream(299) {
			t.Error("a snapshot of an earlier term was taken")
		}
		if !next() {
			t.Fatalf("%s is refused", name)
		}
		if receive(t, "the end of the first snapshot", ended) == nil {
			t.Error("half a snapshot counts as a whole one")
		}
	}
}

// beginSnapshot sends the first bytes of a snapshot, and then nothing.
func beginSnapshot(t *testing.T, to *node, m *raftpb.Message) {
	c, err := net.Dial("tcp", strings.TrimPrefix(to.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	head, _ := envelope(m)
	fmt.Fprintf(c, "POST /raft/snapshot HTTP/1.1\r\nHost: b\r\nX-Server-From: %x\r\nX-Server-Version: 2.3.8\r\n"+
		"X-Etcd-Cluster-ID: %x\r\nContent-Length: 1000000\r\n\r\n%s%100s", m.GetFrom(), testCluster, head, "")
}
