package transport

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// replaced approves the first greeting only, as if another process had then taken the port.
type replaced struct {
	Etcd3
	greeted atomic.Bool
}

var errReplaced = errors.New("another version answers")

func (r *replaced) Greet(context.Context, string) (bool, error) {
	if r.greeted.Swap(true) {
		return false, errReplaced
	}
	return true, nil
}

func TestNothingReachesAProcessThatCameAfterTheGreeting(t *testing.T) {
	peer := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the new process got a request")
	}))
	defer peer.Close()
	client := &http.Transport{DialContext: new(net.Dialer).DialContext}
	defer client.CloseIdleConnections()
	transport := &Transport{cfg: Config{Handler: newHandler(), Etcd3: new(replaced)}}
	transport.Announce(nil)
	transport.greetBefore(client)
	if _, err := (&http.Client{Transport: client}).Get(peer.URL + "/raft"); !errors.Is(err, errReplaced) {
		t.Errorf("got %v, want %v", err, errReplaced)
	}
}
