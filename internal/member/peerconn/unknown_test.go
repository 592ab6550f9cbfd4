package peerconn

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/internal/network/tlsconfig"
	"pando/store"
	"pando/test/harness/inprocess"
)

type noEtcd3 struct{ Etcd3 }

func (noEtcd3) Introduce(store.Member) {}

func noCertificates(t *testing.T) *tlsconfig.Source {
	source, err := tlsconfig.Load(tlsconfig.Options{Port: "peer"})
	inprocess.Must(t, err)
	return source
}

func TestUnknownSendersAreBounded(t *testing.T) {
	m := inprocess.Serving(t)
	l := New(m.Member, founding.Load(fsys.OS, m.Config.DataDir, m.Log))
	l.Connect()
	inprocess.Must(t, l.Start(Options{Etcd3: noEtcd3{}, TLS: noCertificates(t), Log: m.Log}))
	defer l.Stop()
	const first, tooMany = 10, 10 + maxUnlisted
	for id := uint64(first); id <= tooMany; id++ {
		l.MetUnknown(id, inprocess.URLs(id)) // it must not wait, although nobody greets
		l.Introduce(id, inprocess.URLs(id))
	}
	if !l.Member(tooMany-1) || l.Member(tooMany) {
		t.Errorf("%d members were let in", len(l.given))
	}
	m.Add(first)
	l.Introduce(tooMany, inprocess.URLs(tooMany))
	if !l.Member(tooMany) {
		t.Error("a member that the log has named still takes a place")
	}
}

func TestJoinerOpensStreamsBeforeItsLogNamesTheOthers(t *testing.T) {
	m := inprocess.Serving(t)
	l := New(m.Member, founding.Load(fsys.OS, m.Config.DataDir, m.Log))
	var streams atomic.Bool
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/raft/stream/") {
			streams.Store(true)
		}
		http.NotFound(w, r)
	}))
	defer leader.Close()
	l.Connect()
	joined := []store.Member{{ID: 10, PeerURLs: []string{leader.URL}}}
	inprocess.Must(t, l.Start(Options{Joined: joined, TLS: noCertificates(t), Log: m.Log}))
	defer l.Stop()
	m.Await("a stream", streams.Load)
}
