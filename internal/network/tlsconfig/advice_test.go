package tlsconfig

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap/zaptest/observer"

	"pando/test/harness/certs"
	"pando/test/harness/need"
)

const (
	isCA    = "basicConstraints=critical,CA:TRUE"
	forBoth = "subjectAltName=IP:127.0.0.1,DNS:localhost\nextendedKeyUsage=serverAuth,clientAuth"
)

// refused are certificates that etcd 2.3 or openssl take and package x509 does not, and what the log has to say about each.
func refused(t *testing.T) []refusal {
	root := certs.Make(t, certs.Odd{Name: "root", Bits: 2048, Extensions: isCA})
	between := certs.Make(t, certs.Odd{Name: "between", By: root, Extensions: isCA})
	old := certs.Make(t, certs.Odd{Name: "old", By: root, Digest: "sha1", Extensions: isCA})
	tiny := certs.Make(t, certs.Odd{Name: "tiny", Bits: 768, Extensions: isCA})
	bare := certs.Make(t, certs.Odd{Name: "bare"})
	mute := certs.Make(t, certs.Odd{Name: "mute", Extensions: isCA + "\nkeyUsage=digitalSignature"})
	twin := certs.Make(t, certs.Odd{Name: "root", Extensions: isCA})
	plain := certs.Make(t, certs.Odd{Name: "plain", By: root})
	shallow := certs.Make(t, certs.Odd{Name: "shallow", Extensions: isCA + ",pathlen:0"})
	below := certs.Make(t, certs.Odd{Name: "below", By: shallow, Extensions: isCA})
	leaf := func(o certs.Odd) *certs.Made {
		o.Name = "leaf"
		if o.Extensions == "" {
			o.Extensions = forBoth
		}
		return certs.Make(t, o)
	}
	return []refusal{
		{"SHA-1", root, leaf(certs.Odd{By: root, Digest: "sha1"}).Shown(), `its certificate is signed with SHA-1`},
		{"SHA-1 above", root, leaf(certs.Odd{By: old}).Shown(old), `the certificate of the CA "CN=old" above it is signed with SHA-1`},
		{"SHA-1 by a stranger", twin, leaf(certs.Odd{By: bare, Digest: "sha1"}).Shown(), `SHA-1`},
		{"MD5", root, leaf(certs.Odd{By: root, Digest: "md5"}).Shown(), `signed with MD5`},
		{"small key of the authority", tiny, leaf(certs.Odd{By: tiny}).Shown(), `"CN=tiny" with an RSA key of 768 bits`},
		{"no basicConstraints", bare, leaf(certs.Odd{By: bare}).Shown(), `"CN=bare", whose own certificate lacks basicConstraints`},
		{"no basicConstraints between", root, leaf(certs.Odd{By: plain}).Shown(plain), `"CN=plain", whose own certificate lacks basicConstraints`},
		{"no keyCertSign", mute, leaf(certs.Odd{By: mute}).Shown(), `"CN=mute", whose own certificate has a keyUsage without keyCertSign`},
		{"negative serial number", root, leaf(certs.Odd{By: root, Serial: "-7"}).Shown(), `negative serial number`},
		{"missing between", root, leaf(certs.Odd{By: between}).Shown(), `"CN=between", which is not in this member's --`},
		{"stranger", root, leaf(certs.Odd{By: bare}).Shown(), `"CN=bare", which is not in this member's --`},
		{"itself", root, leaf(certs.Odd{}).Shown(), `self-signed`},
		{"another of that name", twin, leaf(certs.Odd{By: root}).Shown(), `signed by another "CN=root"`},
		{"too deep", shallow, leaf(certs.Odd{By: below}).Shown(below), `pathlen`},
	}
}

type refusal struct {
	name  string
	ca    *certs.Made // whom the port trusts
	shown *tls.Certificate
	says  string
}

// listening serves a port until the test ends. closed receives once for each connection that has ended.
func listening(t *testing.T, s *Source) (address string, closed chan struct{}) {
	port := quiet()
	closed = make(chan struct{}, 1)
	port.Config.ConnState = func(c net.Conn, state http.ConnState) {
		s.ConnState(c, state)
		if state == http.StateClosed {
			closed <- struct{}{}
		}
	}
	port.Listener = tls.NewListener(port.Listener, s.Server())
	port.Start()
	t.Cleanup(port.Close)
	return port.Listener.Addr().String(), closed
}

// meet has a client connect to the port, and waits until that has ended. config is the client's.
func meet(t *testing.T, s *Source, config *tls.Config) {
	t.Helper()
	address, closed := listening(t, s)
	if resp, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}).Get("https://" + address); err == nil {
		resp.Body.Close()
	}
	<-closed
}

// quiet is a server that has not been started, and logs nothing.
func quiet() *httptest.Server {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	return s
}

func hints(logs *observer.ObservedLogs) string {
	var all []string
	for _, l := range logs.All() {
		if hint, ok := l.ContextMap()["hint"].(string); ok {
			all = append(all, hint)
		}
	}
	return strings.Join(all, "\n")
}

// TestWhyRefused: for each certificate that is refused, the log of the port that it is shown to says why, and what to do.
func TestWhyRefused(t *testing.T) {
	need.Long(t)
	rows := refused(t)
	t.Run("by a member that connects", func(t *testing.T) { whyDialledRefused(t, rows) })
	ours := certs.NewAuthority(t, "ours").Sign(t, certs.Leaf{})
	for _, r := range rows {
		for _, port := range []string{"client", "peer"} {
			t.Run(port+" "+r.name, func(t *testing.T) {
				s, logs := load(t, Options{Port: port, CertFile: ours.Cert, KeyFile: ours.Key, ClientCertAuth: true, TrustedCAFile: r.ca.Cert})
				logs.TakeAll()
				meet(t, s, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
					return r.shown, nil
				}})
				if got := hints(logs); !strings.Contains(got, r.says) {
					t.Errorf("the hints are %q, want %q in\n%v", got, r.says, logs.All())
				}
			})
		}
	}
}

// whyDialledRefused is the same for a member that is connected to.
func whyDialledRefused(t *testing.T, rows []refusal) {
	root := certs.Make(t, certs.Odd{Name: "root", Extensions: isCA})
	rows = append(rows,
		refusal{"common name alone", root, certs.Make(t, certs.Odd{Name: "127.0.0.1", By: root}).Shown(), "a common name alone does not count any more"},
		refusal{"another host", root, certs.Make(t, certs.Odd{Name: "x", By: root, Extensions: "subjectAltName=DNS:x.example"}).Shown(), "has to name 127.0.0.1 in subjectAltName"},
		refusal{"for clients only", root, certs.Make(t, certs.Odd{Name: "x", By: root, Extensions: "subjectAltName=IP:127.0.0.1\nextendedKeyUsage=clientAuth"}).Shown(), "both serverAuth and clientAuth"},
	)
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			s, logs := load(t, Options{Port: "peer", TrustedCAFile: r.ca.Cert})
			member := quiet()
			member.Listener = tls.NewListener(member.Listener, &tls.Config{Certificates: []tls.Certificate{*r.shown}})
			member.Start()
			defer member.Close()
			_, err := (&http.Client{Transport: s.Transport(new(net.Dialer).DialContext)}).Get(strings.Replace(member.URL, "http:", "https:", 1))
			if got := hints(logs); err == nil || !strings.Contains(got, r.says) {
				t.Errorf("%v: the hints are %q, want %q", err, got, r.says)
			}
		})
	}
}

// TestUsages: a certificate without clientAuth, and an authority that passes on something else.
func TestUsages(t *testing.T) {
	ours := certs.NewAuthority(t, "ours").Sign(t, certs.Leaf{})
	root := certs.Make(t, certs.Odd{Name: "root", Extensions: isCA})
	narrow := certs.Make(t, certs.Odd{Name: "narrow", By: root, Extensions: isCA + "\nextendedKeyUsage=codeSigning"})
	for port, want := range map[string]string{"client": "has to have clientAuth", "peer": "both serverAuth and clientAuth"} {
		for _, shown := range []struct {
			c    *tls.Certificate
			says string
		}{
			{certs.Make(t, certs.Odd{Name: "leaf", By: root, Extensions: "extendedKeyUsage=serverAuth"}).Shown(), want},
			{certs.Make(t, certs.Odd{Name: "leaf", By: narrow, Extensions: forBoth}).Shown(narrow), `the CA "CN=narrow" above its certificate`},
		} {
			s, logs := load(t, Options{Port: port, CertFile: ours.Cert, KeyFile: ours.Key, ClientCertAuth: true, TrustedCAFile: root.Cert})
			logs.TakeAll()
			meet(t, s, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return shown.c, nil
			}})
			if got := hints(logs); !strings.Contains(got, shown.says) {
				t.Errorf("%s port: the hints are %q, want %q", port, got, shown.says)
			}
		}
	}
}

// TestLongNames: what the other side calls itself takes bounded room in the log.
func TestLongNames(t *testing.T) {
	ours, stranger := certs.NewAuthority(t, "ours"), certs.NewAuthority(t, "stranger")
	files := ours.Sign(t, certs.Leaf{})
	s, logs := load(t, Options{Port: "client", CertFile: files.Cert, KeyFile: files.Key, ClientCertAuth: true, TrustedCAFile: ours.File})
	for i := range 20 {
		shown := stranger.Sign(t, certs.Leaf{Name: strings.Repeat(string(rune('a'+i)), 10_000)}).TLS
		meet(t, s, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &shown, nil
		}})
	}
	size, lines := 0, 0
	for _, l := range logs.FilterMessageSnippet("was refused").All() {
		lines++
		for _, v := range l.ContextMap() {
			if text, ok := v.(string); ok {
				size += len(text)
			}
		}
	}
	if lines != 1 || size > 2000 {
		t.Errorf("%d lines of %d bytes", lines, size)
	}
}

// TestFirstWords: on both ports, the log explains a connection that begins with SSL 2 or with plain HTTP.
func TestFirstWords(t *testing.T) {
	ours := certs.NewAuthority(t, "ours").Sign(t, certs.Leaf{})
	for _, c := range []struct{ port, words, says string }{
		{"client", "\x80\x2e\x01\x03\x01\x00\x15\x00\x00\x00\x10", "it begins as SSL 2 did"},
		{"peer", "\x80\x2e\x01\x03\x01\x00\x15\x00\x00\x00\x10", "it begins as SSL 2 did"},
		{"client", "GET / HTTP/1.1\r\n\r\n", "its URL has to begin with https://"},
		{"peer", "GET / HTTP/1.1\r\n\r\n", "compare http and https"},
	} {
		s, logs := load(t, Options{Port: c.port, CertFile: ours.Cert, KeyFile: ours.Key, TrustedCAFile: ours.Cert})
		logs.TakeAll()
		address, closed := listening(t, s)
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, c.words); err != nil {
			t.Fatal(err)
		}
		<-closed
		conn.Close()
		if got := hints(logs); !strings.Contains(got, c.says) {
			t.Errorf("%s port, %q: the hints are %q, want %q", c.port, c.words, got, c.says)
		}
	}
}
