package v3

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/server"
)

func awaitGauge(t *testing.T, endpoint, name string, value int) {
	t.Helper()
	line := fmt.Sprintf("\n%s %d\n", name, value)
	server.Until(t, line, func() bool { return strings.Contains(server.Get(t, endpoint+"/metrics"), line) })
}

// TestGaugesOfLeasesAndRoom: refused requests do not count, and a restart loses no lease.
func TestGaugesOfLeasesAndRoom(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: smallQuota})
	client := connect(t, s)
	var last clientv3.LeaseID
	for range 3 {
		granted, err := client.Grant(t.Context(), 3600)
		if err != nil {
			t.Fatal(err)
		}
		last = granted.ID
	}
	for _, exists := range []bool{true, false} {
		if _, err := client.Revoke(t.Context(), last); (err == nil) != exists {
			t.Fatalf("the lease exists: %v; its revocation: %v", exists, err)
		}
	}
	awaitGauge(t, s.Endpoint, "pando_v3_leases", 2)
	awaitGauge(t, s.Endpoint, "pando_v3_no_space", 0)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	s = server.Start(t, server.Options{Dir: s.Dir, Args: smallQuota})
	awaitGauge(t, s.Endpoint, "pando_v3_leases", 2)
	client = connect(t, s)
	server.Until(t, "the quota is reached", func() bool {
		_, err := client.Put(t.Context(), "large", strings.Repeat("x", 50_000))
		return err != nil && strings.Contains(server.Get(t, s.Endpoint+"/metrics"), "\npando_v3_no_space 1\n")
	})
	deleted, err := client.Delete(t.Context(), "large")
	if err == nil {
		_, err = client.Compact(t.Context(), deleted.Header.Revision)
	}
	if err != nil {
		t.Fatal(err)
	}
	awaitGauge(t, s.Endpoint, "pando_v3_no_space", 0)
}
