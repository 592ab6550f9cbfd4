package v3

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// savedThroughGRPC reads a whole snapshot. header has names and values.
func savedThroughGRPC(t *testing.T, s *server.Server, header ...string) (file []byte) {
	t.Helper()
	c := pb.NewMaintenanceClient(connect(t, s).ActiveConnection())
	stream, err := c.Snapshot(metadata.AppendToOutgoingContext(t.Context(), header...), &pb.SnapshotRequest{})
	must.Succeed(t, err)
	for {
		r, err := stream.Recv()
		if err == io.EOF {
			return file
		}
		must.Succeed(t, err)
		file = append(file, r.Blob...)
	}
}

// savedThroughJSON is savedThroughGRPC for the gateway.
func savedThroughJSON(t *testing.T, s *server.Server, header ...string) (file []byte) {
	t.Helper()
	body, err := server.FetchOK(http.DefaultClient, "POST", s.Endpoint+"/v3/maintenance/snapshot", "{}", header...)
	must.Succeed(t, err)
	for line := range strings.Lines(body) {
		var r struct{ Result struct{ Blob []byte } }
		must.Succeed(t, json.Unmarshal([]byte(line), &r))
		file = append(file, r.Result.Blob...)
	}
	return file
}

// The client of a proxy counts as another machine. TestBackupLaw has real machines.
func TestSnapshotForAProxyHasOnlyServedV2Keys(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	expect := func(hasV2 bool, header ...string) {
		t.Helper()
		header = append(header, "Grpc-Metadata-Pando-From-This-Machine", "true") // no client can claim that
		for api, file := range map[string][]byte{"gRPC": savedThroughGRPC(t, s, header...), "JSON": savedThroughJSON(t, s, header...)} {
			if len(file) == 0 || bytes.Contains(file, []byte("service")) != hasV2 {
				t.Errorf("%s with %q: %d bytes; want the v2 half: %t", api, header, len(file), hasV2)
			}
		}
	}
	// Empty directories are no keys. A lock leaves one.
	clitest.Run(t, s, "set --v3 /a 1", "lock --ttl 600 job -- true", "mkdir /service/members")
	expect(false)
	server.Put(t, s.Endpoint, "/service/_hidden", "1")
	expect(true, "X-Forwarded-For", "192.0.2.7")

	for _, remoteBackups := range []bool{false, true} {
		s.Kill()
		s = start(t, s.Dir, "--enable-v2=false", fmt.Sprint("--remote-backups=", remoteBackups))
		expect(true)
		expect(remoteBackups, "X-Forwarded-For", "127.0.0.1")
		expect(remoteBackups, "Forwarded", "for=192.0.2.7")
	}
}
