//go:build long

package docs

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

// TestTheTLSExampleAdmitsNoClientAsAMember starts the first member of docs/reference/tls.md as printed.
func TestTheTLSExampleAdmitsNoClientAsAMember(t *testing.T) {
	need.Test(t, need.OpenSSL())
	netns.AddAddress(t, [4]byte{10, 0, 0, 1})
	dir, certificates := t.TempDir(), manual.Find(t, "make-certificates")
	must.Run(t, "bash", "-ec", "cd "+dir+"\n"+certificates.Text+"member app DNS:app")

	blocks := manual.Parse(certificates.Page, readPage(t, certificates.Page))
	at := slices.IndexFunc(blocks, func(c manual.Code) bool { return strings.HasPrefix(c.Text, "pando --name node1") })
	if at < 0 {
		t.Fatalf("%s starts no member", certificates.Page)
	}
	flags := strings.ReplaceAll(strings.TrimPrefix(blocks[at].Text, "pando"), "/var/lib/pando", "data")
	cmd := exec.Command("bash", "-c", "exec "+server.Build(t)+flags)
	cmd.Dir = dir
	server.LaunchCommand(t, "node1", cmd)

	askPeerPort := func(name string) error {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".pem"), filepath.Join(dir, name+"-key.pem"))
		must.Succeed(t, err)
		config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
		config.RootCAs.AppendCertsFromPEM(must.Read(t, filepath.Join(dir, "ca.pem")))
		c := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
		_, err = server.FetchOK(c, http.MethodGet, "https://10.0.0.1:2380/version", "")
		return err
	}
	server.Eventually(t, "the peer port admits node2", func() error { return askPeerPort("node2") })
	if askPeerPort("app") == nil {
		t.Error("the peer port admits a client's certificate")
	}
}

// TestTheRuleForGatewaysKeepsOtherKeysClosed sends requests through a gateway that allows only the path
// which docs/reference/proxy.md gives as its example.
func TestTheRuleForGatewaysKeepsOtherKeysClosed(t *testing.T) {
	rule := regexp.MustCompile("allow only the paths that clients need[^`]*`(/v2/keys/[^`]+)`")
	found := rule.FindStringSubmatch(readPage(t, "docs/reference/proxy.md"))
	if found == nil {
		t.Fatal("the page has no list of allowed paths")
	}
	allowed := found[1]
	s := server.Start(t, server.Options{})
	server.Put(t, s.Endpoint, "/other/secret", "secret")
	server.Put(t, s.Endpoint, strings.TrimPrefix(allowed, "/v2/keys")+"k", "own")
	gateway := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, allowed) {
			return false
		}
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	get := func(base, target string) string {
		_, text, err := server.Fetch(http.DefaultClient, http.MethodGet, base+target, "")
		must.Succeed(t, err)
		return text
	}
	if text := get(gateway, allowed+"?recursive=true"); !strings.Contains(text, `"own"`) {
		t.Errorf("the allowed directory gives %s", text)
	}
	for _, target := range []string{
		"/v2/past/keys/other?recursive=true&ago=0s", "/v2/history", "/v2/raw/other/secret",
		allowed + "../other/secret", allowed + "%2e%2e/other/secret",
	} {
		if !strings.Contains(get(s.Endpoint, target), "secret") {
			t.Errorf("%s shows nothing even without the gateway", target)
		}
		if text := get(gateway, target); strings.Contains(text, "secret") {
			t.Errorf("%s shows %s", target, text)
		}
	}
}
