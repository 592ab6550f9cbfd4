package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const someToken = TokenPrefix + "abcdefghijklmnopqrstuvwxyz234567abcdefgh"

func TestInitChangesTheDefaults(t *testing.T) {
	c := must(t, nil, "--init")
	if !c.SelfManaged() || c.Name != HostName() || filepath.Base(c.DataDir) != HostName()+".etcd" {
		t.Errorf("name %q, directory %q", c.Name, c.DataDir)
	}
	if got := listening(slices.Concat(c.ListenClient, c.ListenPeer)); got != "https://0.0.0.0:2379,https://0.0.0.0:2380" {
		t.Errorf("listens on %s", got)
	}
	c = must(t, []string{"PANDO_JOIN=" + someToken}, "--name=b", "--cert-lifetime=2 days",
		"--listen-peer-urls=127.0.0.2:1", "--listen-client-urls=https://127.0.0.2:2")
	if got := slices.Concat(c.AdvertisePeer, c.AdvertiseClient); !slices.Equal(got, []string{"https://127.0.0.2:1", "https://127.0.0.2:2"}) {
		t.Errorf("advertises %s", got)
	}
	if e := c.Enrollment; c.Name != "b" || e.Join != someToken || e.CertLifetime != 48*time.Hour {
		t.Errorf("name %q, %+v", c.Name, e)
	}
	for _, n := range c.Notes {
		if strings.Contains(n.Text, someToken) {
			t.Errorf("the log has the token: %s", n.Text)
		}
	}
}

func TestScriptsForEtcdKeepTheirVariables(t *testing.T) {
	if c := must(t, []string{"ETCD_INIT=yes", "ETCD_JOIN=10.0.0.1"}); c.SelfManaged() || !strings.Contains(warnings(c), "PANDO_JOIN") {
		t.Errorf("%+v\n%s", c.Enrollment, warnings(c))
	}
}

func TestInitInTheImage(t *testing.T) {
	text, err := os.ReadFile("../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	variables := regexp.MustCompile(`PANDO_\w+=\S+`).FindAllString(string(text), -1)
	c := must(t, variables, "--init")
	if len(variables) < 3 || !c.ListenClient[0].Secure() || !strings.HasPrefix(c.AdvertiseClient[0], "https://") {
		t.Errorf("with %s it listens on %v and advertises %s", variables, c.ListenClient, c.AdvertiseClient)
	}
}

func TestLifetimes(t *testing.T) {
	for text, want := range map[string]string{
		"90d": "90d", "1 Year": "365d", "1.5 days": "36h", "1h30m": "1h30m", "10 min": "10m", "6000": "6s",
		"0": "", "-1d": "", "1000y": "", "d": "", "soon": "",
	} {
		var l Lifetime
		if err := l.Set(text); (err != nil) != (want == "") || err == nil && l.String() != want {
			t.Errorf("%q: %s, %v", text, &l, err)
		}
	}
}

func TestJoinInTheFile(t *testing.T) {
	for _, line := range []string{"join: @/etc/a b", "join: @/etc/a b # why\r", `join: "@/etc/a b"`} {
		if got := must(t, nil, "--config-file", writeFile(t, line+"\n")).Enrollment.Join; got != "@/etc/a b" {
			t.Errorf("%q: %q", line, got)
		}
	}
}

func TestTheDirectoryRemembersInit(t *testing.T) {
	dir := t.TempDir()
	if must(t, nil, "--data-dir", dir).SelfManaged() {
		t.Error("an empty directory is self-managed")
	}
	certs := filepath.Join(dir, CertificateDir)
	if err := os.Mkdir(certs, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(certs, "member.crt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if !must(t, nil, "--data-dir", dir).SelfManaged() {
		t.Error("without its flag the member would start without TLS")
	}
	if name := must(t, nil, "--data-dir", dir).Name; name != HostName() {
		t.Errorf("without its flag the member is called %q", name)
	}
}

func TestWhatInitRefuses(t *testing.T) {
	for args, want := range map[string]string{
		"--init --join=" + someToken:                     "exclude each other",
		"--init " + someToken:                            "is not a valid flag",
		"--join=":                                        "--join is empty",
		"--init --cert-file=a":                           "--cert-file cannot be used",
		"--init --initial-cluster=a=https://a:1":         "--initial-cluster cannot be used",
		"--init --proxy=on":                              "--proxy cannot be used",
		"--init --listen-client-urls=http://127.0.0.1:1": "write https://127.0.0.1:1",
		"--init --cert-lifetime=1s":                      "at least 5s",
	} {
		_, err := parse(strings.Fields(args), nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), someToken) {
			t.Errorf("%s: %v", args, err)
		}
	}
}
