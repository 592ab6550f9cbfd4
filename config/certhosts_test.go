package config

import (
	"strings"
	"testing"
)

func TestCertHosts(t *testing.T) {
	c := must(t, nil, "--init", "--cert-hosts=https://a.example:2379/, b:2379 10.0.0.1:1,", "--cert-hosts=fd00::1,[fd00::2]:2379")
	if got := strings.Join(c.CertHosts(), " "); got != "a.example b 10.0.0.1 fd00::1 fd00::2" {
		t.Errorf("the hosts are %s", got)
	}
	for _, bad := range []string{"0.0.0.0", "10.0.0.0/8", "10.0.0.256", "*", "bücher.example", "a..b", "DNS:a", strings.Repeat("a,", 51)} {
		if _, err := parse([]string{"--init", "--cert-hosts", bad}, nil); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestCertificateFlagsWithoutEffectWarn(t *testing.T) {
	for args, warns := range map[string]bool{
		"--cert-hosts=a": true, "--init --client-cert-auth=false": true, "--init --peer-client-cert-auth=0": true,
		"--init --cert-hosts=a --client-cert-auth": false, "--client-cert-auth=false": false,
	} {
		if said := warnings(must(t, nil, strings.Fields(args)...)); strings.Contains(said, "has no effect") != warns {
			t.Errorf("%s: %s", args, said)
		}
	}
}

func TestEmptyTokenIsNamed(t *testing.T) {
	_, err := parse(nil, []string{"PANDO_JOIN=", "PANDO_LISTEN_PEER_URLS=https://0.0.0.0:2380"})
	if err == nil || !strings.Contains(err.Error(), "PANDO_JOIN is empty") {
		t.Error(err)
	}
}
