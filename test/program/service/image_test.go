//go:build long

package service

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// authorities is where the image has them.
const authorities = "etc/ssl/certs/ca-certificates.crt"

// copySystemFiles copies what the Dockerfile takes from the system of the build stage, which has Debian's ca-certificates, as here.
func copySystemFiles(t *testing.T, dockerfile, root string) {
	t.Helper()
	for _, line := range regexp.MustCompile(`(?m)^COPY --from=build (/etc/\S+) (/\S+/)$`).FindAllStringSubmatch(dockerfile, -1) {
		text, err := os.ReadFile(line[1])
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(root, line[2])
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(line[1])), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestImageDiscovers: the image asks a discovery service by https, says so if it trusts nobody, and knows the time zones.
func TestImageDiscovers(t *testing.T) {
	need.Test(t, need.Root())
	i := buildImage(t)
	bundle, err := os.ReadFile(filepath.Join(i.root, authorities))
	if err != nil || bytes.Count(bundle, []byte("BEGIN CERTIFICATE")) < 50 {
		t.Fatalf("the image's authorities: %d bytes, %v", len(bundle), err)
	}
	ca := certs.NewAuthority(t, "discovery")
	asked := make(chan string, 100)
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.URL.Path
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	service.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Sign(t, certs.Leaf{}).TLS}}
	service.StartTLS()
	defer service.Close()
	ours, err := os.ReadFile(ca.File)
	if err != nil {
		t.Fatal(err)
	}

	log := i.discover(t, service.URL, append(bundle, ours...), func(string) bool { return len(asked) > 0 })
	stamp, err := time.Parse("2006-01-02 15:04:05", log[:19])
	if ahead := time.Until(stamp); err != nil || ahead < 8*time.Hour || ahead > 10*time.Hour {
		t.Errorf("the log's times are %v ahead of UTC, with TZ=Asia/Tokyo: %v", ahead, err)
	}
	i.discover(t, service.URL, nil, func(log string) bool {
		return strings.Contains(log, "the discovery service cannot be asked by https: this system has no certificate authorities: install")
	})
}

// TestImageInPlaceOfEtcd: the variables of an etcd container count, and the health check follows them.
func TestImageInPlaceOfEtcd(t *testing.T) {
	need.Test(t, need.Root())
	i, volume, ca := buildImage(t), t.TempDir(), certs.NewAuthority(t, "etcd CA")
	before := server.Start(t, server.Options{Dir: filepath.Join(volume, "etcd")})
	server.Put(t, before.Endpoint, "/kept", "v")
	before.Kill()
	own := ca.Sign(t, certs.Leaf{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	for name, file := range map[string]string{"CERT_FILE": own.Cert, "KEY_FILE": own.Key, "TRUSTED_CA_FILE": ca.File} {
		certs.Copy(t, filepath.Join(volume, name), file)
		i.env = append(i.env, "ETCD_"+name+"=/data/"+name)
	}
	i.env = append(i.env, "ETCD_DATA_DIR=/data/etcd", "ETCD_CLIENT_CERT_AUTH=true", "ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381")
	must.Run(t, "chown", "-R", i.user, volume)
	server.LaunchCommand(t, "the image", i.command(volume, "/pando"))
	server.Until(t, "healthy", func() bool {
		_, status := i.healthy(t, volume)
		return status == 0
	})
	reads := func(scheme string, shown ...tls.Certificate) bool {
		resp, err := managed.HTTP(t, &tls.Config{RootCAs: ca.Pool(), Certificates: shown}).Get(scheme + "://127.0.0.1:2379/v2/keys/kept")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}
	if !reads("https", ca.Sign(t, certs.Leaf{}).TLS) {
		t.Error("a client with a certificate does not get the key")
	}
	if reads("http") || reads("https") {
		t.Error("a client without a certificate gets the key")
	}
}

// discover runs the image with these authorities until something has come about, and returns its log.
func (i image) discover(t *testing.T, url string, bundle []byte, done func(log string) bool) string {
	t.Helper()
	if err := os.WriteFile(filepath.Join(i.root, authorities), bundle, 0o644); err != nil {
		t.Fatal(err)
	}
	volume := t.TempDir()
	if err := os.Chown(volume, 65532, 65532); err != nil {
		t.Fatal(err)
	}
	cmd := i.command(volume, "/pando", "--discovery", url+"/v2/keys/token")
	cmd.Env = append(cmd.Env, "TZ=Asia/Tokyo")
	s := server.LaunchCommand(t, "the image", cmd)
	defer s.Kill()
	server.Until(t, "what the image does about "+url, func() bool { return s.Log() != "" && done(s.Log()) })
	return s.Log()
}
