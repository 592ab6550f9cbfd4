package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestDiscoveryOfEtcd36: whoever asks for it never gets a cluster of one, and no secret is told.
func TestDiscoveryOfEtcd36(t *testing.T) {
	refused := func(c *Config, err error) {
		t.Helper()
		if err != nil { // a member that has data starts
			t.Fatal(err)
		}
		exit := ended(t, c.CheckBootstrap(t.Context()), 1, "--initial-cluster")
		if said := fmt.Sprint(exit, c.Notes); strings.Contains(said, "s3cret") {
			t.Error(said)
		}
	}
	for _, name := range slices.Concat(discoveryValues, discoverySwitches) {
		if name == "discovery-token" || name == "discovery-endpoints" {
			everyWay(t, name, "s3cret", refused)
			continue
		}
		everyWay(t, name, "s3cret", func(c *Config, err error) {
			if err != nil {
				t.Fatal(err)
			}
			err = c.CheckBootstrap(t.Context())
			if err != nil || strings.Contains(fmt.Sprint(c.Notes), "s3cret") {
				t.Errorf("--%s alone: %v, %v", name, err, c.Notes)
			}
		})
	}
	refused(parse([]string{"--discovery-token", "t", "--initial-cluster=default=http://localhost:2380"}, nil))
	for _, text := range []string{"discovery-config:\n  token: s3cret", "discovery-config:\n  client:\n    endpoints: [a]"} {
		refused(parse([]string{"--config-file", writeFile(t, text)}, nil))
	}
	for _, args := range [][]string{
		{"--discovery-token="},
		{"--config-file", writeFile(t, "discovery-token: ''\ndiscovery-config:\n  token: ''\n  client: {endpoints: [], dial-timeout: 2}")},
		{"--discovery-token=t", "--initial-cluster=default=http://localhost:2380,b=http://localhost:2480"},
	} {
		if err := must(t, nil, args...).CheckBootstrap(t.Context()); err != nil {
			t.Errorf("%q: %v", args, err)
		}
	}
}

// TestMissing: a refusal says what to do instead.
func TestMissing(t *testing.T) {
	for line, want := range map[string]string{
		"grpc-proxy start --endpoints=a": "pando --proxy on",
		"gateway start":                  "pando --proxy on",
		"--listen-peer-urls=unix://a:1":  "only for --listen-client-urls); write http://a:1",
		"--initial-cluster=a=unix://a:1": "only for --listen-client-urls); write http://a:1",
	} {
		if _, err := parse(strings.Fields(line), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
	must(t, nil, "--config-file", writeFile(t, "grpc-additional-server-options:\nclient-transport-security:\n  skip-client-san-verification: false"))
}
