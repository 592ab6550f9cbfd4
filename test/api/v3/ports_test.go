package v3

import (
	"crypto/tls"
	"net/http"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestPortForGRPC: with --listen-client-http-urls the other client URLs speak gRPC and nothing else, as with etcd 3.5.
func TestPortForGRPC(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			web, peer, rpc := server.FreeAddr(t), server.FreeAddr(t), scheme+"://"+server.FreeAddr(t)
			server.Start(t, server.Options{Client: web, Peer: peer, Own: []string{
				"--listen-client-http-urls", "http://" + web, "--listen-client-urls", rpc, "--auto-tls", "--listen-peer-urls", "http://" + peer,
				unhurried,
			}})
			c := clientv3.Config{Endpoints: []string{rpc}, DialTimeout: patience, Logger: zap.NewNop()}
			if scheme == "https" {
				c.TLS = &tls.Config{InsecureSkipVerify: true}
			}
			watchAndPut(t, content.ConnectWith(t, c))
			browser := http.Client{Transport: &http.Transport{TLSClientConfig: c.TLS, DisableKeepAlives: true}}
			resp, err := browser.Get(rpc + "/v2/keys/")
			if err != nil {
				return
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusNotFound {
				t.Errorf("HTTP gets %s", resp.Status)
			}
		})
	}
}
