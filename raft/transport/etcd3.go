package transport

import (
	"context"
	"net"
	"net/http"
	"net/url"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/raft/v3/raftpb"
)

// etcd 3 refuses a peer that announces 2.3.8, as this transport does. So nothing reaches an etcd 3
// unless Config.Etcd3 has approved the very request, which then announces versionForEtcd3. Streams
// and messages are the same as etcd 2.3's; a snapshot is not.

// versionForEtcd3 is the oldest version that etcd 3 accepts.
const versionForEtcd3 = "3.0.0"

// Etcd3 decides which peers may run etcd 3. Its methods may wait as long as their context lasts, and
// do not call the Transport.
type Etcd3 interface {
	// Greet comes before each stream or message to a peer URL. It reports whether an etcd 3 that may
	// take part answers there now. After an error nothing is sent.
	Greet(ctx context.Context, peerURL string) (bool, error)
	// Admit judges a request from a member that announces a version of etcd 3.
	Admit(ctx context.Context, member uint64, version string) error
}

// greetBefore has a client of rafthttp mark each request and ask Config.Etcd3 about it. The choice
// of a proxy is the only hook that sees each attempt of a request.
func (t *Transport) greetBefore(client *http.Transport) {
	proxy := client.Proxy
	client.Proxy = func(r *http.Request) (*url.URL, error) {
		t.identify(r)
		if t.cfg.Etcd3 != nil && r.URL.Path != rafthttp.ProbingPrefix {
			etcd3, err := t.cfg.Etcd3.Greet(r.Context(), r.URL.Scheme+"://"+r.URL.Host)
			if err != nil {
				return nil, err
			}
			if etcd3 {
				r.Header.Set("X-Server-Version", versionForEtcd3)
			}
		}
		if proxy == nil {
			return nil, nil
		}
		return proxy(r)
	}
	if t.cfg.Etcd3 != nil {
		client.DialContext = t.greetAfter("http://", client.DialContext)
		client.DialTLSContext = t.greetAfter("https://", client.DialTLSContext)
	}
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// greetAfter asks again once a new connection stands. The process that has answered before it may
// have ended, and another have taken its port.
func (t *Transport) greetAfter(scheme string, dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if _, err := t.cfg.Etcd3.Greet(ctx, scheme+address); err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}
}

// fromEtcd3 reports whether a request announces etcd 3 or later.
func fromEtcd3(h http.Header) bool {
	v, ok := headerVersion(h, "X-Server-Version")
	return ok && v.Major >= 3
}

// checkEtcd3 judges a request of etcd 3, and makes one that passes acceptable to rafthttp.
func (t *Transport) checkEtcd3(r *http.Request, from uint64) *refusal {
	if t.cfg.Etcd3.Admit(r.Context(), from, r.Header.Get("X-Server-Version")) != nil {
		return errVersion
	}
	r.Header.Set("X-Min-Cluster-Version", MinClusterVersion)
	return nil
}

// snapshotVersion is the version to announce with a snapshot. Pando's own format would end an etcd,
// so that goes with a version which etcd refuses.
func snapshotVersion(m *raftpb.Message) string {
	if len(m.GetSnapshot().GetData()) > 0 {
		return versionForEtcd3
	}
	return ServerVersion
}
