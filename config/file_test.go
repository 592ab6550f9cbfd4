package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "etcd.conf.yml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestConfigFile is a file as the one that etcd 3.4 comes with, all kinds of values in it.
func TestConfigFile(t *testing.T) {
	name := writeFile(t, `
name: 'one'
data-dir: &dir /var/lib/one
wal-dir: *dir
snapshot-count: 5000
heartbeat-interval: 50
listen-client-urls: http://127.0.0.1:2379,http://127.0.0.1:4001
advertise-client-urls: [ "http://b:1", "http://a:1" ]
cors:
discovery: ""
strict-reconfig-check: true
pre-vote: true
logger: zap
log-outputs:
  - stdout
  - stderr
client-transport-security:
peer-transport-security:
  auto-tsl: false
`)
	_, err := parse([]string{"--config-file", name}, nil)
	ended(t, err, 1, name+`:19: "auto-tsl" is not a setting`)

	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	name = writeFile(t, strings.ReplaceAll(string(text), "auto-tsl", "peer-auto-tls"))
	c := must(t, nil, "--config-file", name, "--snapshot-count=7")
	if c.Name != "one" || c.DataDir != "/var/lib/one" || c.WALDir != "/var/lib/one" || c.SnapshotCount != 7 || c.Heartbeat != 50*time.Millisecond ||
		!c.StrictReconfig || len(c.CORS) != 0 || len(c.ListenClient) != 2 || !slices.Equal(c.AdvertiseClient, []string{"http://a:1", "http://b:1"}) {
		t.Errorf("read as %+v", c)
	}
	for _, note := range []string{"pre-vote (" + name + ":12) has no meaning for pando", "logger (" + name + ":13) has no meaning"} {
		if !strings.Contains(warnings(c), note) {
			t.Errorf("%q is missing in %q", note, warnings(c))
		}
	}
}

// TestConfigFileOfNothing: a file that says nothing is fine.
func TestConfigFileOfNothing(t *testing.T) {
	for _, text := range []string{"", "# nothing\n", "---\n", "{}\n"} {
		if c := must(t, nil, "--config-file", writeFile(t, text), "--data-dir", "d"); c.Name != "default" {
			t.Errorf("%q: %+v", text, c)
		}
	}
}

// TestPackageLevels: etcd's names for its levels, for all packages and for single ones.
func TestPackageLevels(t *testing.T) {
	c := must(t, nil, "--log-package-levels", "etcdserver=WARNING, raft=d,*=ERROR")
	if c.LogLevel.String() != "error" || c.PackageLevels["etcdserver"].String() != "warn" || c.PackageLevels["raft"].String() != "debug" || len(c.PackageLevels) != 2 {
		t.Errorf("read as %v, %v", c.LogLevel, c.PackageLevels)
	}
	for _, text := range []string{"etcdserver", "raft=WARN", "=DEBUG"} {
		c := must(t, nil, "--log-package-levels", text)
		if c.PackageLevels != nil || !strings.Contains(warnings(c), "couldn't parse log level string") {
			t.Errorf("%q: %v, %s", text, c.PackageLevels, warnings(c))
		}
	}
}

// TestConfigFileOfTwo: what would be passed over in silence is refused.
func TestConfigFileOfTwo(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\n---\nname: b\n": ":2: a second document begins here",
		"name: a\n---\n{":         "did not find",
	} {
		_, err := parse([]string{"--config-file", writeFile(t, text)}, nil)
		ended(t, err, 1, want)
	}
}

// TestMerge: keys come from anchors too; a mapping's own keys win, then the first anchor.
func TestMerge(t *testing.T) {
	c := must(t, nil, "--config-file", writeFile(t, `
x-tls: &tls
  cert-file: /c
  client-cert-auth: no
  trusted-ca-file: &ca /ca
common: &common
  name: common
  election-timeout: 2_000
more: &more {heartbeat-interval: 200, name: more, <<: *common}
urls: [&url "http://127.0.0.1:1"]
<<: [*common, *more]
data-dir: /d
listen-client-urls: &listen [*url, "http://127.0.0.1:2"]
advertise-client-urls: *listen
listen-peer-urls: https://127.0.0.1:3
initial-advertise-peer-urls: https://127.0.0.1:3
client-transport-security:
  <<: *tls
  cert-file:
peer-transport-security:
  <<: *tls
  key-file: /k
  client-cert-auth: Yes
`))
	if c.Name != "common" || c.Election != 2*time.Second || c.Heartbeat != 200*time.Millisecond || len(c.ListenClient) != 2 || len(c.AdvertiseClient) != 2 {
		t.Errorf("read as %+v", c)
	}
	if p := c.PeerTLS; p.CertFile != "/c" || p.KeyFile != "/k" || p.TrustedCAFile != "/ca" || !p.ClientCertAuth {
		t.Errorf("peer port: %+v", p)
	}
	for text, want := range map[string]string{
		"a: &a\n  name: x\n<<: [*a, 3]\n":                              "<< takes keys and values",
		"name: x\nname: y\n":                                           "a second time",
		"x-a: &a {name: x, <<: *a}\n<<: *a\nheartbeat-interval: 400\n": "heartbeat-interval[400ms]",
	} {
		_, err := parse([]string{"--config-file", writeFile(t, text)}, nil)
		ended(t, err, 1, want)
	}
}

// TestFilesFromElsewhere: editors, web pages and other systems leave their marks.
func TestFilesFromElsewhere(t *testing.T) {
	const text = "name: one\nheartbeat-interval: 50 # quick\n"
	utf16 := func(ascii string) string { return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
	if c := must(t, nil, "--config-file", writeFile(t, utf16("join: @token\n"))); c.Enrollment.Join != "@token" {
		t.Errorf("in UTF-16, the token's file is read as %q", c.Enrollment.Join)
	}
	for _, text := range []string{
		"\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, ": ", ":\t"), strings.ReplaceAll(text, ": ", ":\u00a0"),
		text + "---\n", "---\n" + text + "...\n", "%YAML 1.1\n---\n" + text, strings.ReplaceAll(text, "quick", "fr\xfch"), utf16(text),
		"{\n\t\"name\": \"one\",\n\t\"heartbeat-interval\": 50\n}\n", "Name: one\nHeartbeat-Interval: '50'\n", "name: |\n  one\nheartbeat-interval: >-\n  50\n",
	} {
		if c := must(t, nil, "--config-file", writeFile(t, text), "--data-dir", "d"); c.Name != "one" || c.Heartbeat != 50*time.Millisecond || warnings(c) != "" {
			t.Errorf("%q: read as %+v", text, c)
		}
	}
	for text, want := range map[string]string{
		"# [member]\nETCD_NAME=one\nETCD_DATA_DIR=\"/d\"\n": ":2: this is a variable; in YAML it is a key",
		"export ETCD_LISTEN_PEER_URLS=http://127.0.0.1:1\n": ":1: this is a variable",
		"name: one\ndata-dir: /d\xe4ta\n":                   ":2: this line is not in UTF-8",
		"client-transport-security:\n\tauto-tls: false\n":   "line 2: found character that cannot start any token; YAML is indented with spaces, not with tabs",
	} {
		_, err := parse([]string{"--config-file", writeFile(t, text)}, nil)
		ended(t, err, 1, want)
	}
}

// TestRepeatedKeys: tutorials have the files of a member in both sections, under both names. That is fine as long as they are
// the same.
func TestRepeatedKeys(t *testing.T) {
	const text = `
initial-cluster: >
  one=http://127.0.0.1:2380,
  two=http://127.0.0.2:2380
name: one
listen-client-urls: https://127.0.0.1:2379,http://127.0.0.1:2381
client-transport-security:
  cert-file: /c
  key-file: /k
  peer-cert-file: /p
  trusted-ca-file: /ca
  peer-trusted-ca-file: /ca
peer-transport-security:
  cert-file: /p
  peer-cert-file: "/p"
  key-file: /pk
  peer-key-file: /pk
  trusted-ca-file: /ca
  peer-client-cert-auth: true
  auto-tls: true
log-outputs: [default]
`
	c := must(t, nil, "--config-file", writeFile(t, text))
	if p := c.PeerTLS; p.CertFile != "/p" || p.KeyFile != "/pk" || !p.ClientCertAuth || c.ClientTLS.CertFile != "/c" || len(c.InitialCluster) != 2 {
		t.Errorf("read as %+v", c)
	}
	_, err := parse([]string{"--config-file", writeFile(t, strings.Replace(text, "key-file: /pk", "key-file: /other", 1))}, nil)
	ended(t, err, 1, `:17: "peer-key-file" is set a second time, after line 16, and to another value`)
}

// FuzzConfigFile: whatever the file, there is a Config or an ExitError and never a panic.
func FuzzConfigFile(f *testing.F) {
	for _, text := range []string{
		"a: &a {<<: *a, name: x}\n<<: *a\n", "x: &x [*x]\nname: *x\n", "client-transport-security: &s\n  <<: *s\n",
		"? [a]\n: b\n", "<<: {<<: {}}\n", "name: !!null x\n", "'': 1\n", "---\n---\n",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parse([]string{"--config-file", writeFile(t, text)}, nil)
		if exit := new(*ExitError); (c == nil) != errors.As(err, exit) {
			t.Errorf("got %v and %v", c, err)
		}
	})
}

// TestFencedFile: a file that was copied from Markdown with its fences is read, and its lines keep their numbers.
func TestFencedFile(t *testing.T) {
	if c := must(t, nil, "--config-file", writeFile(t, "```yaml\r\nname: one\r\n```\r\n")); c.Name != "one" {
		t.Error(c.Name)
	}
	_, err := parse([]string{"--config-file", writeFile(t, "```\nnone: 1\n```")}, nil)
	ended(t, err, 1, `:2: "none" is not a setting`)
}
