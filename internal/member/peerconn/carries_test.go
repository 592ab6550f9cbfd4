//go:build long

package peerconn

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/config"
	"pando/internal/api/ports"
	"pando/raft/transport"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// sender is a member that admits every peer, and receives no messages.
type sender struct{ transport.Handler }

func (sender) ReportUnreachable(uint64) {}
func (sender) FoundingMark() string     { return "" }
func (sender) Leaderless() bool         { return false }
func (sender) Removed(uint64) bool      { return false }
func (sender) Member(uint64) bool       { return true }

// serveTransport starts the transport of member 1 in cluster c, behind a real peer port.
func serveTransport(t *testing.T, url string) *transport.Transport {
	clientURL := "http://" + server.FreeAddr(t)
	cfg, err := config.Parse([]string{
		"--data-dir", t.TempDir(), "--listen-peer-urls", url, "--listen-client-urls", clientURL, "--advertise-client-urls", clientURL,
	})
	must.Succeed(t, err)
	p, err := ports.Open(t.Context(), cfg, ports.Member, nil, zap.NewNop(), func(err error) { t.Error(err) })
	must.Succeed(t, err)
	tr, err := transport.New(transport.Config{
		MemberID: 1, ClusterID: 0xc, PeerURLs: []string{url}, Handler: sender{},
		Logger: zap.NewNop(), TLS: p.PeerTLS(), DialTimeout: time.Second, Silence: 500 * time.Millisecond,
		Broken: func(uint64) {}, Expelled: func(error) {}, Connected: func(uint64) {},
		Left: func(uint64, bool, string) {}, Refused: func(uint64, []string, bool) {}, RoundTrip: func(uint64, time.Duration) {},
		Failure: func() string { return "" }, Name: func(uint64) string { return "peer" },
		ReceiveSnapshot: func(context.Context, *raftpb.Message, io.Reader) error { return errors.ErrUnsupported },
	})
	must.Succeed(t, err)
	tr.Start()
	p.ServePeers(tr.HTTP())
	t.Cleanup(func() {
		tr.Stop()
		p.ShutdownPeers(t.Context())
		p.Close()
	})
	return tr
}

// The test asks for a stream of appends, as etcd and new members do, and does not read it.
func TestCarriesEntriesThatWaitAtThePeerPort(t *testing.T) {
	need.Test(t, need.Linux())
	url := "http://" + server.FreeAddr(t)
	tr := serveTransport(t, url)
	must.Succeed(t, tr.AddPeer(2, []string{"http://" + server.FreeAddr(t)}))
	var l Links
	l.transport.Store(tr)

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/raft/stream/msgapp/2", nil)
	must.Succeed(t, err)
	request.Header = http.Header{"X-Etcd-Cluster-Id": {"c"}, "X-Raft-To": {"1"}, "X-Server-From": {"2"}, "X-Server-Version": {"3.4.0"}}
	stream, err := http.DefaultClient.Do(request)
	must.Succeed(t, err)
	defer stream.Body.Close()
	if stream.StatusCode != http.StatusOK {
		t.Fatal(stream.Status)
	}
	if l.Carries(2) {
		t.Error("an idle stream carries entries")
	}
	entries := []*raftpb.Entry{{Data: make([]byte, 256<<10)}}
	server.Until(t, "unread entries count as under way", func() bool {
		tr.Send([]*raftpb.Message{{
			Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(1)), Entries: entries,
		}})
		return l.Carries(2)
	})
}
