package transport

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"time"

	"pando/internal/host"
	"pando/internal/network/socket"
	"pando/internal/wait"
)

// newClient makes the HTTP client for what rafthttp has no part in.
func newClient(cfg Config) *http.Transport {
	dial := host.Dialer(cfg.Network, &net.Dialer{
		Timeout: cfg.DialTimeout,
		// A host that vanished without a word is noticed by the kernel, so that neither side has to say anything.
		KeepAliveConfig: net.KeepAliveConfig{
			Enable: true, Idle: 2 * time.Second, Interval: wait.Stretch(time.Second, cfg.Election), Count: 3,
		},
	})
	c := cfg.TLS.Transport(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return socket.Direct(c), nil
	})
	c.ExpectContinueTimeout = expectTimeout
	c.DisableKeepAlives = true
	return c
}

// Up to maxKept idle connections to a peer are kept, each for keptFor.
const (
	maxKept = 8
	keptFor = 30 * time.Second
)

// newKeepingClient is newClient with connections that are used again.
func newKeepingClient(cfg Config) *http.Transport {
	c := newClient(cfg)
	c.DisableKeepAlives, c.MaxIdleConnsPerHost, c.IdleConnTimeout = false, maxKept, keptFor
	return c
}

// secure makes rafthttp's own HTTP clients use the certificates as they are at each connection, and connections of ours for
// streams. It also puts a screen in front of each client. It has to come between the Start of rafthttp and its first peer.
//
// rafthttp takes names of files: it reads the authorities once and the pair at each handshake, also between the writing of
// one and of the other. It offers no other way in, so its two clients are found by the names of the fields that hold them. If a
// version of it has others, the error says so. What is returned is the client for messages one by one, which keeps its connections.
func (t *Transport) secure() (pipelines *http.Transport, err error) {
	cfg, certs := t.cfg, t.cfg.TLS
	dial := host.Dialer(cfg.Network, &net.Dialer{Timeout: cfg.DialTimeout, KeepAlive: 30 * time.Second})
	for _, name := range []string{"streamRt", "pipelineRt"} {
		field := reflect.ValueOf(t.raft).Elem().FieldByName(name)
		if !field.IsValid() || field.Kind() != reflect.Interface || field.IsNil() || field.Elem().Type() != reflect.TypeFor[*http.Transport]() {
			return nil, fmt.Errorf("transport: this version of rafthttp has no HTTP client in %s", name)
		}
		client := (*http.Transport)(field.Elem().UnsafePointer())
		if name == "streamRt" {
			client.DialContext = streamDialer(dial)
		} else {
			client.DialContext, pipelines = dial, client
			// rafthttp has four senders for a peer, and would let a silent stranger keep them all.
			client.ResponseHeaderTimeout = stallTimeout
		}
		client.DialTLSContext = certs.DialTLS(client.DialContext)
		client.TLSClientConfig = certs.Client() // through a proxy
		client.Proxy = certs.Transport(nil).Proxy
		t.greetBefore(client)
		reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(screen{t, client}))
	}
	return pipelines, nil
}

// newRequest makes a request with the headers by which members know each other.
func (t *Transport) newRequest(ctx context.Context, method, url string, body io.Reader, to uint64) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("X-Server-From", hex(t.cfg.MemberID))
	r.Header.Set("X-Server-Version", ServerVersion)
	r.Header.Set("X-Min-Cluster-Version", MinClusterVersion)
	r.Header.Set("X-Etcd-Cluster-ID", hex(t.cfg.ClusterID))
	r.Header.Set("X-Raft-To", hex(to))
	t.identify(r)
	return r, nil
}
