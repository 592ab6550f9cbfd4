package proxy

import (
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// Towards the cluster a proxy uses the certificate flags of the peer port, towards clients those of the client
// port (docs/dev/spec/server.md, section 6).
func TestTLS(t *testing.T) {
	t.Parallel()
	ca, other := certs.NewAuthority(t, "ca"), certs.NewAuthority(t, "other")
	pair := ca.Sign(t, certs.Leaf{Name: "node"})
	flags, trusting := ca.MutualFlags(pair), ca.Client(pair)
	m := server.Start(t, server.Options{TLS: trusting, PeerTLS: true, Client: server.FreeAddr(t), Args: flags})
	o := server.Proxy("default="+m.Peer, flags...)
	o.TLS = trusting
	p, client := server.Start(t, o), server.HTTP2Client(trusting)
	for _, want := range []int{201, 200, 200} {
		status, text, err := server.Fetch(client, "PUT", p.Endpoint+"/v2/keys/a", "value=1", "Content-Type", server.FormType)
		if err != nil || status != want || !strings.Contains(text, `"value":"1"`) {
			t.Errorf("%d: %s, %v", status, text, err)
		}
	}

	// One that does not trust the members' authority knows no member.
	o.Client, o.Args = server.FreeAddr(t), append(flags, "--peer-trusted-ca-file", other.File)
	stranger := server.Launch(t, o)
	stranger.AwaitLog(t, "cannot refresh the member list")
	if resp := server.Open(t, client, stranger.Endpoint+"/v2/keys/a"); resp.StatusCode != 503 {
		t.Error(resp.Status)
	}
}
