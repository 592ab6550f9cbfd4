package formats

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// guarded is a member and its proxy, whose ports have CA files but no flag that demands certificates.
// The certificates are settings and not data, so each start has a new CA.
type guarded struct {
	ca            *certs.Authority
	member, proxy server.Options
}

func newGuarded(t *testing.T, binary, dir string) guarded {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "server"})
	flags := slices.Concat(pair.Flags("--trusted-ca-file", ca.File), pair.PeerFlags("--peer-trusted-ca-file", ca.File))
	member := server.Options{Binary: binary, Dir: filepath.Join(dir, "member"), Args: flags,
		Client: server.FreeAddr(t), Peer: server.FreeAddr(t), TLS: ca.Client(pair), PeerTLS: true}
	proxy := server.Proxy("default=https://"+member.Peer, flags...)
	proxy.Binary, proxy.Dir = binary, filepath.Join(dir, "proxy")
	proxy.Client, proxy.TLS = server.FreeAddr(t), member.TLS
	return guarded{ca, member, proxy}
}

// put writes the key /k through the proxy.
func (g guarded) put(t *testing.T, query string) {
	_, err := server.FetchOK(server.HTTPClient(g.proxy.TLS), http.MethodPut, "https://"+g.proxy.Client+"/v2/keys/k"+query, "")
	must.Succeed(t, err)
}

func recordGuarded(t *testing.T, binary, dir string) {
	g := newGuarded(t, binary, filepath.Join(dir, guardedDir))
	member := server.Start(t, g.member)
	proxy := server.Start(t, g.proxy)
	g.put(t, "?value=guarded")
	must.Succeed(t, proxy.Stop(), member.Stop())
}

func staysGuarded(t *testing.T, dir string, _ shown) {
	need.Long(t)
	g := newGuarded(t, "", dir)
	member := server.Start(t, g.member)
	for _, port := range []string{member.Endpoint, member.Peer} {
		if _, err := server.FetchOK(server.HTTPClient(g.ca.Client()), http.MethodGet, port+"/version", ""); err == nil {
			t.Errorf("%s admits a client without a certificate", port)
		}
	}

	var self struct{ ID string }
	root := server.HTTPClient(g.member.TLS)
	stats, err := server.FetchOK(root, http.MethodGet, member.Endpoint+"/v2/stats/self", "")
	must.Succeed(t, err, json.Unmarshal([]byte(stats), &self))
	must.Return(t)(server.FetchOK(root, http.MethodPut, member.Endpoint+"/v2/members/"+self.ID,
		`{"peerURLs":["`+member.Peer+`"]}`, "Content-Type", "application/json"))

	// The member has a new port. Only the proxy's file leads there, so the proxy has to read that file.
	file := filepath.Join(g.proxy.Dir, "proxy", "cluster")
	text := must.Read(t, file)
	var stored struct{ PeerURLs []string }
	must.Succeed(t, json.Unmarshal(text, &stored))
	must.Succeed(t, os.WriteFile(file, bytes.ReplaceAll(text, []byte(stored.PeerURLs[0]), []byte(member.Peer)), 0o600))
	g.proxy.Bootstrap = server.Proxy("nobody=https://" + server.FreeAddr(t)).Bootstrap
	server.Start(t, g.proxy)
	g.put(t, "?value=new&prevValue=guarded")
}
