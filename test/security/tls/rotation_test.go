//go:build long

package tls

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// TestExchange replaces a server's certificate, key and authorities while a watch is open: piece by piece, by broken files and
// by good ones. No handshake fails meanwhile, and the watch goes on.
func TestExchange(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	pair := a.ca.Sign(t, certs.Leaf{Name: "first"}) // files that are going to change
	bundle := t.TempDir() + "/bundle.pem"
	certs.Copy(t, bundle, a.ca.File)
	config := trusting(a.ca, a.good)
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: config,
		Args: pair.Flags("--trusted-ca-file", bundle, "--client-cert-auth")})
	address := strings.TrimPrefix(s.Endpoint, "https://")
	serial := func() string {
		t.Helper()
		got, err := shows(address, config)
		if err != nil {
			t.Fatalf("a handshake failed: %v", err)
		}
		return got
	}
	// until has new connections made until the server has logged a text.
	until := func(text string) { handshakes(t, s, address, text, config) }
	first := serial()

	watch := server.Open(t, client(config), s.Endpoint+"/v2/keys/w?wait=true&stream=true")
	lines := bufio.NewScanner(watch.Body)

	quiet := server.Repeat(t, 5*time.Millisecond, func(n int) {
		if _, err := shows(address, config); err != nil {
			t.Errorf("connection %d: %v", n, err)
		}
	})
	second := a.ca.Sign(t, certs.Leaf{Name: "second"})
	certs.Copy(t, pair.Key, second.Key) // the moment between
	until("--key-file " + pair.Key + ": is not the key of the certificate in --cert-file")
	if serial() != first {
		t.Error("the pair has changed with the key alone")
	}
	certs.Copy(t, pair.Cert, second.Cert)
	until(`"subject": "CN=second"`)
	if got := serial(); got != second.TLS.Leaf.SerialNumber.String() {
		t.Errorf("serial %s, want the second pair's", got)
	}

	certs.Write(t, pair.Cert, []byte("half a certif"))
	until("holds neither PEM nor DER")
	must.Succeed(t, os.Remove(pair.Key))
	until("no such file or directory")
	if got := serial(); got != second.TLS.Leaf.SerialNumber.String() {
		t.Errorf("serial %s after broken files, want the second pair's", got)
	}
	for _, text := range []string{"is not the key of", "half", "no such file or directory"} {
		if n := strings.Count(s.Log(), text); n > 1 {
			t.Errorf("%q was logged %d times", text, n)
		}
	}

	quiet()

	// The authorities are exchanged: whom a client is signed by counts from the next connection on.
	if got := outcome(t, s.Endpoint+"/version", trusting(a.ca, a.stranger)); got != "alert" {
		t.Errorf("a stranger: %s", got)
	}
	certs.Write(t, bundle, nil)
	until("the new CAs of the client port cannot be used, the old ones stay")
	certs.Copy(t, bundle, a.other.File)
	server.Until(t, "the new CAs", func() bool {
		return outcome(t, s.Endpoint+"/version", trusting(a.ca, a.stranger)) == "200"
	})
	if got := outcome(t, s.Endpoint+"/version", config); got != "alert" {
		t.Errorf("a client of the authority that is not trusted any more: %s", got)
	}

	must.Succeed(t, put(client(trusting(a.ca, a.stranger)), s.Endpoint, "w", "still"))
	if !lines.Scan() || !strings.Contains(lines.Text(), `"value":"still"`) {
		t.Errorf("the watch got %q, %v", lines.Text(), lines.Err())
	}
}

// TestExchangeInCluster moves three members, one file after the other, from one authority to another, while clients write and
// watch; at the end one member after the other is started anew, so that every connection is made with what is new.
func TestExchangeInCluster(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	pairs, bundles := make([]certs.Pair, 3), make([]string, 3)
	_, all := start(t, func(i int) []string {
		pairs[i] = a.ca.Sign(t, certs.Leaf{Name: fmt.Sprintf("old%d", i)})
		bundles[i] = fmt.Sprintf("%s/ca.pem", t.TempDir())
		certs.Copy(t, bundles[i], a.ca.File)
		return pairs[i].PeerFlags("--peer-trusted-ca-file", bundles[i], "--peer-client-cert-auth")
	})

	watch := server.Open(t, http.DefaultClient, all[1].Endpoint+"/v2/keys/w?wait=true")

	both := append(must.Read(t, a.ca.File), must.Read(t, a.other.File)...)
	for i := range 3 {
		certs.Write(t, bundles[i], both)
		handshakes(t, all[i].Process(), all[i].PeerAddress(), "new CAs of the peer port are trusted from now on", trusting(a.ca, pairs[i]))
	}
	for i := range 3 {
		fresh := a.other.Sign(t, certs.Leaf{Name: fmt.Sprintf("new%d", i)})
		certs.Copy(t, pairs[i].Cert, fresh.Cert)
		certs.Copy(t, pairs[i].Key, fresh.Key)
		config := trusting(a.ca, pairs[i])
		config.RootCAs.AppendCertsFromPEM(must.Read(t, a.other.File))
		handshakes(t, all[i].Process(), all[i].PeerAddress(), fmt.Sprintf(`"subject": "CN=new%d"`, i), config)
		pairs[i].TLS = fresh.TLS
	}
	for i := range 3 {
		certs.Copy(t, bundles[i], a.other.File)
	}
	all[0].MustPut("/w", "1")
	if line := bufio.NewScanner(watch.Body); !line.Scan() || !strings.Contains(line.Text(), `"value":"1"`) {
		t.Errorf("the watch got %q", line.Text())
	}
	for _, m := range all {
		m.Stop()
		m.Start()
	}
	for i := range 3 {
		all[i].MustPut("/k", fmt.Sprint(i))
		if got := outcome(t, all[i].PeerURL+"/members", trusting(a.other, a.good)); got != "alert" {
			t.Errorf("m%d: a client of the old authority: %s", i, got)
		}
	}
}
