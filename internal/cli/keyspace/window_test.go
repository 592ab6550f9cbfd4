package keyspace

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/timing"
)

// hashingServer takes as long for each request as etcd takes to hash a password, and has one core.
// A full window would wait for twice the client's timeout.
func hashingServer(t *testing.T) *V2 {
	const hashing, timeout = 50 * time.Millisecond, 1500 * time.Millisecond
	var core sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		core.Lock()
		defer core.Unlock()
		timing.Hold(hashing)
		io.WriteString(w, `{"action":"set","node":{"key":"/k","value":"v","ttl":60,"expiration":"2100-01-01T00:00:00Z"}}`)
	}))
	t.Cleanup(server.Close)
	c, err := client.New(client.Config{Endpoints: []string{server.URL}, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	return &V2{Client: c}
}

func fullWindowOfWrites() (writes []Write) {
	for i := range maxWindow {
		writes = append(writes, Write{Node: &client.Node{Key: fmt.Sprint("/k", i), Value: "v", TTL: 60}})
	}
	return writes
}

func TestWritesDoNotOverloadAServer(t *testing.T) {
	t.Parallel()
	if err := hashingServer(t).Write(t.Context(), Each(fullWindowOfWrites()), WriteOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestConcurrentRequestsDoNotOverloadAServer(t *testing.T) {
	t.Parallel()
	v := hashingServer(t)
	write := func(w Write) error { return v.WriteOne(t.Context(), w) }
	if err := Concurrently(t.Context(), NewWindow(v.Config().Timeout), fullWindowOfWrites(), write); err != nil {
		t.Fatal(err)
	}
}

func TestWindowOpensFullyAtADistance(t *testing.T) {
	w := NewWindow(2 * time.Second)
	for range 2 * maxWindow {
		w.note(time.Second)
	}
	if w.size != maxWindow {
		t.Errorf("the window has %d requests, want %d", w.size, maxWindow)
	}
}
