package transport

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// removedThird is a Handler for which member 3 has been removed.
type removedThird struct{ Handler }

func (removedThird) Removed(id uint64) bool { return id == 3 }

func TestEarlyStreamsWait(t *testing.T) {
	const addedAfter = 10*earlyPause - time.Millisecond
	certified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{}}}
	for name, c := range map[string]struct {
		from, cluster string
		tls           *tls.ConnectionState
		want          time.Duration
	}{
		"until it is a peer":    {"2", "7", certified, 10 * earlyPause},
		"but not for ever":      {"4", "7", certified, earlyPatience},
		"a removed member":      {"3", "7", certified, 0},
		"another cluster":       {"2", "8", certified, 0},
		"without a certificate": {"2", "7", new(tls.ConnectionState), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			tr := &Transport{cfg: Config{ClusterID: 7, Handler: removedThird{}}, ctx: t.Context(), peers: map[uint64]*peer{}}
			defer time.AfterFunc(addedAfter, func() {
				tr.mu.Lock()
				defer tr.mu.Unlock()
				tr.peers[2] = &peer{urls: []string{"https://b:2380"}}
			}).Stop()
			r := httptest.NewRequest(http.MethodGet, "/raft/stream/message/"+c.from, nil)
			r.TLS = c.tls
			r.Header.Set("X-Etcd-Cluster-ID", c.cluster)
			began := time.Now()
			tr.holdingEarly(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), r)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: waited %s, not %s", name, took, c.want)
			}
		})
	}
}
