package v3conn_test

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// A mirror may copy a reserved lease ID before its destination has v2's passwords. Its connection then
// has to log in to revoke that lease.
func TestLogsInToRevokeAReservedLease(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "share /shared")
	conn, err := v3conn.New(client.Config{
		Endpoints: []string{s.Endpoint}, Username: "root", Password: "pw", Timeout: server.Patience,
	})
	must.Succeed(t, err)
	defer conn.Close()
	const reserved = 0x7007a20000000000
	leases := pb.NewLeaseClient(conn)
	must.Return(t)(leases.LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: reserved, TTL: 6000}))

	clitest.Run(t, s, "user add root:pw", "auth enable")
	must.Return(t)(leases.LeaseRevoke(t.Context(), &pb.LeaseRevokeRequest{ID: reserved}))
}
