package etcd3

import (
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/peer"
	"pando/store"
	"pando/store/compat"
)

// inClusterOne is a Member that knows only its cluster.
type inClusterOne struct{ Member }

func (inClusterOne) ClusterID() uint64 { return 1 }

// versions answers each request with a version, as a member of cluster 1, and counts the requests.
type versions struct {
	body  string
	asked int
}

func (v *versions) RoundTrip(*http.Request) (*http.Response, error) {
	v.asked++
	header := http.Header{"X-Etcd-Cluster-Id": {"1"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(v.body))}, nil
}

// TestGreetWhileJoining: messages to a Pando cost no question each, and an etcd 3 in its place is found.
func TestGreetWhileJoining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const url = "http://peer:2380"
		other := &versions{body: `{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}`}
		e := New(Options{
			Cluster: &compat.Cluster{Store: store.New(store.Options{})}, Client: peer.Client{HTTP: &http.Client{Transport: other}}, Joining: true,
			Member: inClusterOne{}, Logger: zap.NewNop(),
		})
		e.joined = []store.Member{{ID: 1, PeerURLs: []string{url}}}
		greet := func(wantEtcd3 bool, wantAsked int) {
			t.Helper()
			for range 3 {
				if etcd3, err := e.Greet(t.Context(), url); err != nil || etcd3 != wantEtcd3 {
					t.Fatalf("etcd 3: %v, %v", etcd3, err)
				}
			}
			if other.asked != wantAsked {
				t.Fatalf("asked %d times, want %d", other.asked, wantAsked)
			}
		}
		const perNews = 2 // a new version is asked for again, together with the cluster
		greet(false, 1+perNews)
		other.body = `{"etcdserver":"3.5.33","etcdcluster":"3.5.0"}`
		time.Sleep(trustOther)
		greet(true, 4+2*perNews)
	})
}

// nobodyListens fails every request.
type nobodyListens struct{}

func (nobodyListens) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, syscall.ECONNREFUSED
}

// TestGreetWithoutAnswer: once an etcd 3 takes part, a peer that says nothing is sent nothing.
func TestGreetWithoutAnswer(t *testing.T) {
	const url = "http://peer:2380"
	e := New(Options{
		Cluster: &compat.Cluster{Store: store.New(store.Options{})}, Client: peer.Client{HTTP: &http.Client{Transport: nobodyListens{}}}, Joining: true,
		Logger: zap.NewNop(),
	})
	e.joined = []store.Member{{ID: 1, PeerURLs: []string{url}}}
	if _, err := e.Greet(t.Context(), url); err != nil {
		t.Errorf("before any etcd 3 was heard: %v", err)
	}
	e.o.Cluster.Hear("3.4")
	if _, err := e.Greet(t.Context(), url); err == nil {
		t.Error("a message may go to whatever takes the port")
	}
}
