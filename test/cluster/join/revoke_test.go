//go:build long

package join

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"strings"
	"testing"

	"pando/internal/cluster/start/enroll"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// tokenBy and certificateBy ask a member's routes, as a program on another machine does.
func tokenBy(t *testing.T, c *http.Client, m *managed.Member) (made enroll.NewToken) {
	t.Helper()
	must.Succeed(t, json.Unmarshal([]byte(expect(t, http.StatusOK, c, http.MethodPost, m.Endpoint+"/v2/tokens", `{"ttl":315360000}`)), &made))
	return made
}

func certificateBy(t *testing.T, c *http.Client, m *managed.Member, name string) *http.Client {
	t.Helper()
	config := m.Root(t) // any key will do
	pair := &config.Certificates[0]
	public, err := x509.MarshalPKIXPublicKey(pair.Leaf.PublicKey)
	must.Succeed(t, err)
	body, err := json.Marshal(enroll.CertificateRequest{PublicKey: public, TTL: 86400})
	must.Succeed(t, err)
	var made enroll.Certificate
	must.Succeed(t, json.Unmarshal([]byte(expect(t, http.StatusOK, c, http.MethodPut, m.Endpoint+"/v2/certificates/"+name, string(body))), &made))
	block, _ := pem.Decode([]byte(made.Certificate))
	if block == nil {
		t.FailNow()
	}
	pair.Certificate, pair.Leaf = [][]byte{block.Bytes}, nil
	return managed.HTTP(t, config)
}

func TestRevocationEndsWhatWasMadeWithTheCertificate(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2)
	a, b := all[0], all[1]
	own, innocent := a.Token(t), clientOf(t, certify(t, a, "innocent"), "innocent")
	certify(t, a, "app", "--allow", "/app/")
	leaked := clientOf(t, certify(t, a, "root"), "root")
	second := certificateBy(t, leaked, b, "second")
	expect(t, http.StatusOK, leaked, http.MethodPut, b.Endpoint+"/v2/auth/users/second", `{"user":"second","grant":["root"]}`)
	ended := []*http.Client{leaked, second, certificateBy(t, second, b, "app"), certificateBy(t, second, b, "root")}
	tokens := []enroll.NewToken{tokenBy(t, leaked, a), tokenBy(t, second, b)}
	certify(t, a, "app") // a renewal does not hide the other caller

	said := a.Pando(t, "cert", "revoke", "root")
	for _, want := range []string{tokens[0].ID, tokens[1].ID, "of second", "of app"} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is not in %s", want, said)
		}
	}
	if got := b.Pando(t, "cert", "list"); strings.Count(got, "needs a new certificate") != 2 {
		t.Errorf("cert list: %s", got)
	}
	expect(t, http.StatusCreated, clientOf(t, certify(t, b, "app"), "app"), http.MethodPut, b.Endpoint+"/v2/keys/app/x", "value=1")
	expect(t, http.StatusOK, innocent, http.MethodGet, b.Endpoint+"/version", "")
	for _, c := range ended {
		c.CloseIdleConnections()
		expect(t, 0, c, http.MethodGet, b.Endpoint+"/version", "")
	}
	for _, token := range tokens {
		managed.Join(t, "c", token.Token).Exits(t, 1, "has been revoked")
	}
	managed.Join(t, "c", own).Await(t)
}

func TestTokenWithoutAQuorumNamesTheMissing(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 3)
	all[0].AwaitVoters(t, 3, 3)
	all[0].Pando(t, "set", "/x", "1")
	for _, m := range all {
		m.Kill()
	}
	all[0].Restart(t)
	server.Until(t, "the message names both", func() bool {
		out, _ := all[0].Command(t, "token").CombinedOutput()
		t.Logf("%s", out)
		return strings.Contains(string(out), "m2") && strings.Contains(string(out), "m3")
	})
}
