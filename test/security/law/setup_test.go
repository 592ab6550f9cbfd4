//go:build long

package law

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/config"
	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// setup is a running cluster without users or passwords.
type setup struct {
	cluster          *cluster.Cluster
	leader, follower *member
	selfManaged      bool // the cluster was made with --init, and has no URL without TLS

	authority    authority
	ofRoot       *certificate   // with which root connects
	unacceptable []*certificate // which the client port has to refuse
}

var flags = []string{
	"--self", "--enable-v3", "--cors=*", "--bcrypt-cost=4", "--request-timeout=2m", "--auth-token-ttl=86400",
}

// authority issues and revokes the certificates of clients.
type authority interface {
	issue(r *root, name string) tls.Certificate
	// revoke returns when the leader and the follower know of the revocation.
	revoke(r *root, c *certificate)
}

// forgeries are a missing certificate, and root's certificate from a foreign CA.
func forgeries(t *testing.T, nameOfCA string) []*certificate {
	forged := certs.NewAuthority(t, nameOfCA).Sign(t, certs.Leaf{Name: superuser.name})
	return []*certificate{unacceptable("no certificate", tls.Certificate{}), unacceptable("a forged certificate", forged.TLS)}
}

// ownCA is an operator's CA, with a revocation list in a file.
type ownCA struct {
	*certs.Authority
	list    string
	revoked []certs.Pair
}

// startWithOwnCA starts three members that each have a client URL with TLS, and another without.
func startWithOwnCA(t *testing.T) setup {
	ca := &ownCA{Authority: certs.NewAuthority(t, "ca")}
	ca.list = ca.Revoke(t)
	port := ca.Sign(t, certs.Leaf{Name: "member"}).Flags(
		"--trusted-ca-file", ca.File, "--client-cert-auth", "--client-crl-file", ca.list)
	c := cluster.New(t, cluster.Options{Size: 3, Steady: true, Args: slices.Concat(flags, port)})
	var members []*member
	for _, m := range c.Members() {
		secureURL := "https://" + server.FreeAddr(t)
		m.Args = []string{"--listen-client-urls", m.Endpoint + "," + secureURL}
		members = append(members, newMember(t, m, secureURL, ca.Pool()))
	}
	c.Begin()
	s := setup{cluster: c, leader: members[1], follower: members[2], authority: ca, ofRoot: noTLS}

	expired := ca.Sign(t, certs.Leaf{Name: superuser.name, NotAfter: time.Now().Add(-time.Minute)})
	ofServer := ca.Sign(t, certs.Leaf{Name: superuser.name, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	s.unacceptable = append(forgeries(t, "ca"),
		unacceptable("an expired certificate", expired.TLS), unacceptable("a server's certificate", ofServer.TLS))
	return s
}

func (ca *ownCA) issue(r *root, name string) tls.Certificate {
	return ca.Sign(r.t, certs.Leaf{Name: name}).TLS
}

func (ca *ownCA) revoke(r *root, c *certificate) {
	ca.revoked = append(ca.revoked, certs.Pair{TLS: c.pair})
	certs.Copy(r.t, ca.list, ca.Revoke(r.t, ca.revoked...))
	for _, m := range []*member{r.leader, r.follower} {
		probe := &http.Client{Transport: m.connect(c).http}
		server.Until(r.t, m.Name+" refuses "+c.name, func() bool {
			_, _, err := server.Fetch(probe, "GET", m.secureURL+"/version", "", "Connection", "close")
			return err != nil
		})
	}
}

// builtInCA is the CA of a cluster that was made with --init.
type builtInCA struct{}

func startWithInit(t *testing.T) setup {
	// Of two members, only the founder votes. So it stays the leader on a busy machine.
	c := cluster.New(t, cluster.Options{Size: 2, SelfManaged: true, Args: append(slices.Clip(flags), "--election-timeout=30000")})
	founder, replica := c.Members()[0], c.Members()[1]
	founder.Launch("--init")
	founder.AwaitLog("ready to serve client requests")
	replica.Launch("--join", strings.TrimSpace(server.Pando(t, "token", "--data-dir", founder.Dir)))
	replica.AwaitLog("ready to serve client requests")

	dir := filepath.Join(founder.Dir, config.CertificateDir)
	ofRoot, ofMember := managed.TLS(t, dir, "root"), managed.TLS(t, dir, "member")
	s := setup{
		cluster: c, selfManaged: true, authority: builtInCA{}, ofRoot: &certificate{pair: ofRoot.Certificates[0]},
		leader:   newMember(t, founder, founder.Endpoint, ofRoot.RootCAs),
		follower: newMember(t, replica, replica.Endpoint, ofRoot.RootCAs),
	}
	s.unacceptable = append(forgeries(t, ofRoot.Certificates[0].Leaf.Issuer.CommonName),
		unacceptable("a member's certificate", ofMember.Certificates[0]))

	asRoot := managed.HTTP(t, ofRoot)
	for _, undo := range [][3]string{
		{"DELETE", "/v2/auth/enable"}, {"POST", "/v3/auth/disable", "{}"}, {"DELETE", "/v2/auth/roles/guest"},
		{"DELETE", "/v2/auth/users/root"}, {"POST", "/v3/auth/user/delete", `{"name":"root"}`},
	} {
		must.Return(t)(server.FetchOK(asRoot, undo[0], founder.Endpoint+undo[1], undo[2]))
	}
	return s
}

func (builtInCA) issue(r *root, name string) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.Succeed(r.t, err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	must.Succeed(r.t, err)
	text := r.must("PUT", "/v2/certificates/"+name, inJSON(map[string]any{"publicKey": public, "ttl": longTTL}))
	var issued struct{ Certificate string }
	must.Succeed(r.t, json.Unmarshal([]byte(text), &issued))
	block, _ := pem.Decode([]byte(issued.Certificate))
	return tls.Certificate{Certificate: [][]byte{block.Bytes}, PrivateKey: key}
}

func (builtInCA) revoke(r *root, c *certificate) {
	r.must("DELETE", "/v2/certificates/"+c.holder.name, "")
	r.catchUp(r.follower)
}
