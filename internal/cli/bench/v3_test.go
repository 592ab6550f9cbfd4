package bench_test

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"pando/internal/cli/bench"
	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestV3OverMutualTLS runs each workload. They check their answers themselves.
func TestV3OverMutualTLS(t *testing.T) {
	need.Long(t)
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "both"})
	files := fmt.Sprintf("--cert-file %s --key-file %s", pair.Cert, pair.Key)
	s := server.Start(t, server.Options{
		TLS:  &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{pair.TLS}},
		Args: append(strings.Fields(files), "--enable-v3", "--client-cert-auth", "--trusted-ca-file", ca.File),
	})
	flags := fmt.Sprintf("--endpoints %s --ca-file %s %s --clients 4", s.Endpoint, ca.File, files)
	for _, c := range []struct {
		line             string
		requests, errors int64
	}{
		{"put --count 8", 8, 0}, // v2
		{"fill --v3 --keys 600", 600, 0},
		{"page --v3 --keys 600 --prepared --count 8", 8, 0},
		{"count --v3 --keys 600 --prepared --count 8", 8, 0},
		{"list --v3 --keys 600 --prepared --count 8", 8, 0},
		{"count --v3 --keys 601 --prepared --count 8", 0, 8},
		{"get --v3 --prefix /none --prepared --count 8", 0, 8},
		{"get --v3 --keys 8 --count 8", 8, 0},
		{"sget --v3 --keys 8 --count 8", 8, 0},
		{"put --v3 --count 8", 8, 0},
		{"txn --v3 --keys 4 --count 12", 12, 0},
		{"txn --v3 --keys 4 --count 12 --prepared", 12, 0},
		{"renew --v3 --count 12", 12, 0},
		{"lease --v3 --count 8", 8, 0},
		{"watch-one --v3 --watchers 3 --count 4", 12, 0},
		{"watch-each --v3 --watchers 3 --count 8", 8, 0},
	} {
		if r := run(t, "%s %s", c.line, flags); r.Requests != c.requests || r.Errors != c.errors {
			t.Errorf("%s: %d requests, %d errors: %q", c.line, r.Requests, r.Errors, r.ErrorExamples)
		}
	}
	if _, err := bench.Run(t.Context(), options(t, "put --v3 --endpoints %s --ca-file %s", s.Endpoint, ca.File), nil); err == nil {
		t.Error("a run has begun without a certificate")
	}
}

func TestWorkloadsOfTheOtherAPI(t *testing.T) {
	for line, want := range map[string]string{
		"page": "add --v3", "cas --v3": "omit --v3",
	} {
		if _, err := parse(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
