package config

import (
	"strings"
	"testing"
	"time"
)

func TestV3Defaults(t *testing.T) {
	want := V3{
		EnableV3: true, V3ByDefault: true,
		RequestBytes: 1536 << 10, TxnOps: 128, QuotaBytes: 2 << 30, KeepTime: time.Hour, KeepByDefault: true, ProgressInterval: 10 * time.Minute,
		MinPing: 5 * time.Second, PingInterval: 2 * time.Hour, PingTimeout: 20 * time.Second,
		AuthToken: "simple", AuthTokenTTL: 5 * time.Minute, BcryptCost: 10,
	}
	if got := must(t, nil).V3; got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestHistory: how much of it is kept, by all of etcd's spellings.
func TestHistory(t *testing.T) {
	const retention, old, mode = "--auto-compaction-retention=", "--experimental-auto-compaction-retention=", "--auto-compaction-mode="
	for _, c := range []struct {
		args      string
		time      time.Duration
		revisions int64
	}{
		{retention + "1", time.Hour, 0},
		{retention + "72h", 72 * time.Hour, 0},
		{retention + "30m", 30 * time.Minute, 0},
		{retention + "0", 0, 0},
		{retention + "0h", 0, 0},
		{retention + "9223372036854775807", 2562047 * time.Hour, 0}, // as long as there can be
		{mode + "revision " + retention + "1000", 0, 1000},
		{mode + "revision " + retention + "0", 0, 0},
		{mode + "revision " + retention + "30m", 30 * time.Minute, 0},
		{mode + "revision", time.Hour, 0},
		{mode + "periodic " + old + "5", 5 * time.Hour, 0},
		{old + "0", 0, 0},
		{retention + "2 " + old + "5", 2 * time.Hour, 0},
	} {
		got := must(t, nil, strings.Fields(c.args)...)
		if got.KeepTime != c.time || got.KeepRevisions != c.revisions {
			t.Errorf("%s: %v and %d revisions", c.args, got.KeepTime, got.KeepRevisions)
		}
	}
	for _, text := range []string{"1.5", "soon", "-soon"} {
		_, err := parse([]string{retention + text}, nil)
		ended(t, err, 2, "auto-compaction-retention", "1h or 30m")
	}
	got := must(t, []string{"ETCD_EXPERIMENTAL_AUTO_COMPACTION_RETENTION=5"}, retention+"2")
	if got.KeepTime != 2*time.Hour {
		t.Errorf("a variable comes before a flag: %v", got.KeepTime)
	}
}

// TestTimesOfEtcd3: a flag has a unit, etcd's configuration file has nanoseconds, and ours has milliseconds.
func TestTimesOfEtcd3(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"5s": 5 * time.Second, "1h30m": 90 * time.Minute, "5000000000": 5 * time.Second, "7200000000000": 2 * time.Hour, "5000": 5 * time.Second, "0": 0,
	} {
		c := must(t, nil, "--config-file", writeFile(t, "grpc-keepalive-interval: "+text))
		if c.PingInterval != want {
			t.Errorf("%s: %v", text, c.PingInterval)
		}
	}
}

// TestV3Warnings: what is not used as it was given, and what etcd refuses.
func TestV3Warnings(t *testing.T) {
	for arg, want := range map[string]string{
		"--max-request-bytes=33554432":       "--max-request-bytes: 10485760 is the maximum, and is used",
		"--quota-backend-bytes=17179869184":  "--quota-backend-bytes: more than 8 GiB",
		"--quota-backend-bytes=-1":           "",
		"--bcrypt-cost=99":                   "--bcrypt-cost: the cost has to be from 4 to 31; 10 is used",
		"--auth-token=jwt,sign-method=HS256": "",
	} {
		got := warnings(must(t, nil, "--enable-v3", "--data-dir=d", arg))
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: warnings %q, want %q", arg, got, want)
		}
	}
	for _, token := range []string{"hunter2", "jwt", "jwt,sign-method", "jwt,sign-method=RS256,sign-method=RS256", "jwt,sign-method=a=b"} {
		_, err := parse([]string{"--enable-v3", "--auth-token=" + token}, nil)
		ended(t, err, 1, "-auth-token")
		must(t, nil, "--enable-v3=false", "--auth-token="+token) // it does nothing
		if c := must(t, nil, "--auth-token="+token); c.AuthToken != "simple" || !strings.Contains(warnings(c), "--auth-token is not used") {
			t.Errorf("%s, which nobody asked for: %q, warnings %q", token, c.AuthToken, warnings(c))
		}
	}
}
