package config

import (
	"flag"
	"strings"
	"testing"
)

// everyWay parses one setting as a flag, as a variable and from a file.
func everyWay(t *testing.T, name, value string, check func(*Config, error)) {
	t.Helper()
	s := etcd3Setting{name: name, value: value}
	for source, given := range s.sources(t) {
		t.Run(source+" "+name+"="+value, func(*testing.T) { check(parse(given[0], given[1])) })
	}
}

// TestUnits: each value means what the plain one beside it does.
func TestUnits(t *testing.T) {
	for _, c := range [][3]string{
		{"quota-backend-bytes", "8G", "8589934592"}, {"quota-backend-bytes", "8 GiB", "8589934592"},
		{"quota-backend-bytes", "8gb", "8589934592"}, {"quota-backend-bytes", "0.5Gi", "536870912"},
		{"quota-backend-bytes", "-1G", "-1"}, {"quota-backend-bytes", "0x1B", "27"}, {"quota-backend-bytes", "1e9", "1000000000"},
		{"max-request-bytes", "10M", "10485760"}, {"max-header-bytes", "64k", "65536"}, {"max-body-bytes", "100 bytes", "100"},
		{"undo-time", "7d", "168h"}, {"cert-lifetime", "2w", "14d"}, {"cert-lifetime", "1d12h", "36h"}, {"auth-token-ttl", "1y", "365d"},
		{"memory-limit", "2G", "2048"}, {"max-client-memory", "1K", "1"},
		{"quota-v2-bytes", "1.5MiB", "1572864"}, {"quota-v2-bytes", "-1", "-1"}, {"event-history-bytes", "2k", "2048"},
		{"auto-compaction-retention", "1d", "24"}, {"auto-compaction-retention", "1d12h", "36"},
		{"auto-compaction-retention", "2 Weeks", "336"}, {"auto-compaction-retention", "-1", "0"},
		{"auth-token-ttl", "10m", "600"}, {"auth-token-ttl", "1 day", "86400"}, {"auth-token-ttl", "10 seconds", "10"},
		{"auth-token-ttl", "1ms", "1"}, {"auth-token-ttl", "-1", "2147483647"},
		{"grpc-keepalive-interval", "-1s", "0"}, {"grpc-keepalive-timeout", "-1", "0"}, {"corrupt-check-time", "-5m", "0"},
		{"corrupt-check-time", "1d", "24h"}, {"slow-request", "-1", "0"}, {"proxy-dial-timeout", "-1s", "0"},
		{"idle-timeout", "-1s", "2147483647"}, {"idle-timeout", "1.5d", "36hrs"}, {"proxy-refresh-interval", "-1", "2147483647"},
		{"watch-progress-notify-interval", "-1s", "2147483647ms"}, {"watch-progress-notify-interval", "0", "10m"},
	} {
		want := must(t, nil, "--"+c[0]+"="+c[2])
		everyWay(t, c[0], c[1], func(got *Config, err error) {
			if err != nil || !same(got, want) {
				t.Errorf("%q: %v", c, err)
			}
		})
	}
	for _, c := range [][3]string{
		{"quota-backend-bytes", "8X", "a size such as"}, {"quota-backend-bytes", "1,5G", "a size such as"},
		{"quota-backend-bytes", "99999999T", "out of range"}, {"max-request-bytes", "-1M", "whole number"},
		{"auth-token-ttl", "10 months", "a time such as"}, {"auto-compaction-retention", "1dd", "a time such as"},
		{"election-timeout", "-1s", "not negative"}, {"max-txn-ops", "1k", "whole number"},
	} {
		everyWay(t, c[0], c[1], func(_ *Config, err error) {
			if err == nil || !strings.Contains(err.Error(), c[2]) {
				t.Errorf("%q: %v", c, err)
			}
		})
	}
}

// TestEmptyValues: no setting keeps the server from starting by being empty, and its variable counts then.
func TestEmptyValues(t *testing.T) {
	plain := must(t, nil)
	newFlags().all.VisitAll(func(fl *flag.Flag) {
		if fl.Name == "join" { // the member would begin a cluster of its own, without TLS
			return
		}
		c, err := parse([]string{"--" + fl.Name + "="}, nil)
		if err != nil || !same(c, plain) && !strings.Contains("name initial-cluster-token auth-token", fl.Name) {
			t.Errorf("--%s=: %v", fl.Name, err)
		}
	})
	if c := must(t, []string{"ETCD_MAX_TXN_OPS=7"}, "--max-txn-ops", ""); c.TxnOps != 7 || !strings.Contains(warnings(c), "--max-txn-ops is empty") {
		t.Errorf("%d, %s", c.TxnOps, warnings(c))
	}
	if c := must(t, nil, "--max-txn-ops=7", "--max-txn-ops="); c.TxnOps != 7 {
		t.Error(c.TxnOps)
	}
}
