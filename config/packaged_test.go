package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// brought returns the variables that the Dockerfile or the unit sets, with another data directory.
func brought(t *testing.T, file, dataDir string) (environ []string) {
	t.Helper()
	text, err := os.ReadFile("../" + file)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^(?:ENV | +|Environment=)(PANDO_\w+=)(\S+)`).FindAllStringSubmatch(string(text), -1) {
		if strings.HasSuffix(m[1], "DATA_DIR=") {
			m[2] = dataDir
		}
		environ = append(environ, m[1]+m[2])
	}
	return environ
}

// dirWith returns a directory that has these below it.
func dirWith(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestTheUserOutranksTheImagesURLs(t *testing.T) {
	const certs = "cert-file=c key-file=k "
	for _, c := range []struct{ settings, listen, advertise string }{
		{"name=a", "http://0.0.0.0:2379", "http://localhost:2379"},
		{certs + "listen-client-urls=https://0.0.0.0:2379", "https://0.0.0.0:2379", "https://localhost:2379"},
		{certs, "https://0.0.0.0:2379", "https://localhost:2379"},
		{certs + "advertise-client-urls=https://a:1", "https://0.0.0.0:2379", "https://a:1"},
		{certs + "listen-client-urls=http://0.0.0.0:2379", "http://0.0.0.0:2379", "http://localhost:2379"},
		{"auto-tls=true", "https://0.0.0.0:2379", "https://localhost:2379"},
		{"client-cert-auth=true", "http://localhost:2379,http://localhost:4001", "http://localhost:2379"},
		{"listen-client-urls=http://10.0.0.1:2379", "http://10.0.0.1:2379", "http://10.0.0.1:2379"},
		{"listen-client-urls=http://127.0.0.1:4001", "http://127.0.0.1:4001", "http://127.0.0.1:4001"},
		{"listen-client-urls=http://127.0.0.1:0", "http://127.0.0.1:0", "http://localhost:2379"},
		{"listen-client-urls=unix:///s", "unix:///s", "unix:///s"},
		{"listen-client-http-urls=http://10.0.0.1:2379", "http://10.0.0.1:2379", "http://10.0.0.1:2379"},
		{"listen-client-http-urls=http://10.0.0.1:1", "http://10.0.0.1:1,http://0.0.0.0:2379", "http://10.0.0.1:1"},
		{"addr=10.0.0.1:4001", "http://[::]:4001", "http://10.0.0.1:4001"},
	} {
		var args, own, etcd []string
		var file string
		for _, setting := range strings.Fields(c.settings) {
			name, value, _ := strings.Cut(setting, "=")
			args, file = append(args, "--"+setting), file+name+": "+value+"\n"
			own, etcd = append(own, "PANDO_"+variable(name)+"="+value), append(etcd, "ETCD_"+variable(name)+"="+value)
		}
		image := brought(t, "Dockerfile", t.TempDir())
		for way, got := range map[string]*Config{
			"flags":  must(t, image, args...),
			"PANDO_": must(t, append(own, image...)),
			"ETCD_":  must(t, append(etcd, image...)),
			"file":   must(t, image, "--config-file", writeFile(t, file)),
		} {
			listen, advertise := strings.ReplaceAll(listening(got.ListenClient), "?", ""), strings.Join(got.AdvertiseClient, ",")
			if listen != c.listen || advertise != c.advertise || strings.Contains(warnings(got), "unrecognized") {
				t.Errorf("%s by %s: listens on %s and advertises %s\n%s", c.settings, way, listen, advertise, warnings(got))
			}
		}
	}
}

func TestTheUserOutranksThePackagedDirectory(t *testing.T) {
	const log = "member/wal/0000000000000000-0000000000000000.wal"
	empty, fresh, old, etcds := dirWith(t), dirWith(t), dirWith(t, log), dirWith(t, log)
	restored, link := dirWith(t, "restore.snap"), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(old, link); err != nil {
		t.Fatal(err)
	}
	copied := dirWith(t, log, "member.before-pando/snap/db")
	inFile := func(dir string) string { return "ETCD_CONFIG_FILE=" + writeFile(t, "data-dir: "+dir) }
	for _, file := range []string{"Dockerfile", "docs/pando.service"} {
		for _, c := range []struct {
			packaged, user, want string // want is "" for a refusal
			warns                bool
		}{
			{empty, "", empty, false},
			{empty, "ETCD_DATA_DIR=" + etcds, etcds, false},
			{dirWith(t, "pki/ca.crt", "wal/0.wal"), "ETCD_DATA_DIR=" + etcds, etcds, false},
			{empty, inFile(fresh), fresh, false},
			{old, "ETCD_DATA_DIR=" + link, link, false},
			{old, "PANDO_DATA_DIR=" + fresh, fresh, false},
			{old, "PANDO_DATA_DIR= ETCD_DATA_DIR=" + etcds, etcds, false},
			{old, "PANDO_DATA_DIR=" + old + " ETCD_DATA_DIR=" + etcds, old, false},
			{old, "ETCD_DATA_DIR=" + fresh, old, true},
			{old, "ETCD_DATA_DIR=" + old + "/below", old, true},
			{copied, "ETCD_DATA_DIR=" + etcds, copied, true},
			{restored, inFile(fresh), restored, true},
			{old, "ETCD_DATA_DIR=" + etcds, "", false},
			{old, inFile(restored), "", false},
		} {
			got, err := parse(nil, append(brought(t, file, c.packaged), strings.Fields(c.user)...))
			switch {
			case c.want == "":
				ended(t, err, 1, "or PANDO_DATA_DIR="+c.packaged)
			case err != nil:
				t.Errorf("%s, %+v: %v", file, c, err)
			case got.DataDir != c.want || strings.Contains(warnings(got), c.packaged) != c.warns:
				t.Errorf("%s, %+v: %s\n%s", file, c, got.DataDir, warnings(got))
			}
		}
	}
}

// Other images set etcd's variables, which a secure member ignores. Pando's own variables are meant.
func TestPlainURLsOfASecureMember(t *testing.T) {
	environ := func(prefix string) []string {
		return append(brought(t, "Dockerfile", dirWith(t, "pki/member.crt")), "PANDO_INIT=true",
			prefix+"LISTEN_CLIENT_URLS=http://0.0.0.0:2379", prefix+"ADVERTISE_CLIENT_URLS=http://localhost:2379")
	}
	if got := listening(must(t, environ("ETCD_")).ListenClient); got != "https://0.0.0.0:2379" {
		t.Errorf("it listens on %s", got)
	}
	if _, err := parse(nil, environ("PANDO_")); err == nil || !strings.Contains(err.Error(), "TLS only") {
		t.Errorf("got %v, want a refusal", err)
	}
}
